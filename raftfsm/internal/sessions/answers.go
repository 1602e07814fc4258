package sessions

import (
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

const (
	// answerCost is the cost of an answer in logical bytes, without its encoding. It is about the
	// memory that an answer takes.
	answerCost = 64
	// shortAnswer is how many bytes of an encoding are stored without memory of their own. The
	// answer to a Set has at most 14.
	shortAnswer = 15
)

// answer is the encoded result of the command with that sequence number. It never changes, so
// copies may share its memory.
type answer struct {
	sequence uint64
	term     uint64 // its term in the digest
	long     string // the encoding, if it is not short
	length   uint8  // of short
	short    [shortAnswer]byte
}

// newAnswer returns the answer to a command of a session, with a copy of the encoding.
func newAnswer(session, sequence uint64, encoded []byte) answer {
	a := answer{sequence: sequence, term: digest.Term(digest.Answer, session, sequence, xxhash.Sum64(encoded), 0, 0)}
	if len(encoded) > shortAnswer {
		a.long = string(encoded)
	} else {
		a.length = uint8(copy(a.short[:], encoded))
	}
	return a
}

func (a *answer) size() int   { return int(a.length) + len(a.long) }
func (a *answer) cost() int64 { return answerCost + int64(a.size()) }

func (a *answer) appendTo(b []byte) []byte {
	return append(append(b, a.short[:a.length]...), a.long...)
}

// result returns the answer. Its memory is new.
func (a *answer) result() op.Result {
	res, err := op.DecodeResult(a.appendTo(nil))
	if err != nil {
		return op.Fail(op.UnknownOutcome("the stored answer is damaged: %v", err))
	}
	return res
}

// answers are the answers of a session, in ascending order of their numbers. Most answers are added
// at the end and removed at the front. So they rarely move: only when the end of their memory is
// reached.
type answers struct {
	memory []answer
	first  int // position in memory; everything before it is zero
}

// list returns all answers. It is valid until the next change.
func (q *answers) list() []answer { return q.memory[q.first:] }

func (q *answers) len() int { return len(q.memory) - q.first }

// find returns the position of the answer to sequence, or the position where it belongs.
func (q *answers) find(sequence uint64) (place int, answered bool) {
	if n := q.len(); n == 0 || sequence > q.memory[len(q.memory)-1].sequence {
		return n, false
	}
	return slices.BinarySearchFunc(q.list(), sequence, func(a answer, sequence uint64) int {
		return cmp.Compare(a.sequence, sequence)
	})
}

// insert inserts an answer at a position from find.
func (q *answers) insert(place int, a answer) {
	if len(q.memory) == cap(q.memory) && 2*q.first >= len(q.memory) {
		n := copy(q.memory, q.list())
		clear(q.memory[n:])
		q.memory, q.first = q.memory[:n], 0
	}
	q.memory = slices.Insert(q.memory, q.first+place, a)
}

// drop removes the first n answers.
func (q *answers) drop(n int) {
	clear(q.memory[q.first : q.first+n])
	if q.first += n; q.first == len(q.memory) {
		q.memory, q.first = reuse.Empty(q.memory), 0
	}
}
