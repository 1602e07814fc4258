package command

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file reads the inputs of the commands in combine.go: a set in parts, or some of its members.
//
// Several reads of one set show one version of it. The transaction runs again if the set has changed in between.

const (
	// A set is scanned if it has fewer than wholeRatio members for each wanted one. That is faster than to look them up.
	wholeRatio = 2
	// lookupMembers is how many members one read names or scans. With more, a node without a replica would fetch pages one by one.
	lookupMembers = exec.SharedArguments
	// firstPart is how many members the first part of a scan has. Their size is unknown until then.
	firstPart = 16
	// allMembers is for a caller of parts that will not stop early.
	allMembers = math.MaxInt64
)

// operand is a set or sorted set that a command reads. A missing key is an empty set.
type operand struct {
	key    []byte
	sorted bool
	size   int // members
	weight float64
}

// operandAt returns the set at key, without reading its members. With sorted, it may also be a sorted set.
func (t *Tx) operandAt(key []byte, sorted bool) (operand, error) {
	set := operand{key: key, sorted: sorted, weight: 1}
	res := t.run(set.read("scard", "zcard"))
	if sorted && res.Err != nil && res.Err.Field == op.FieldType {
		return t.operandAt(key, false)
	}
	set.size = int(res.Number)
	return set, wire.ResultError(res)
}

// read returns the one of two commands that fits the type.
func (set operand) read(ofSet, ofSorted string, args ...[]byte) op.Elements {
	if set.sorted {
		return op.Elements{Key: set.key, Name: []byte(ofSorted), Args: args}
	}
	return op.Elements{Key: set.key, Name: []byte(ofSet), Args: args}
}

// setReader reads the operands of one command. Its result, and the parts that are in use, count as memory of the client until release.
type setReader struct {
	t      *Tx
	result scoredSet
	reply  wire.Reply // stays empty: its Memory does the counting
	held   int        // bytes, besides the result
}

func newSetReader(t *Tx) *setReader { return &setReader{t: t, reply: t.client.NewReply(0)} }

func (s *setReader) release() { s.reply.Memory.Set(0) }

// hold counts n more bytes, and the result at its present size.
func (s *setReader) hold(n int) error {
	s.held += n
	if err := s.reply.Memory.Await(s.held + s.result.bytes()); err != nil {
		return wire.NoMemory(err)
	}
	return nil
}

// parts yields all members of a set, or one error. The caller may need only about wanted of them. A part counts as memory until the
// caller asks for the next one.
func (s *setReader) parts(set operand, wanted int64) iter.Seq2[[]scored, error] {
	return func(yield func([]scored, error) bool) {
		cursor := 0
		count := firstPart
		if !s.t.Collections().HasPages(set.key) {
			count = max(set.size, 1)
		}
		for {
			a, size, err := s.t.readPart(set.read("sscan", "zscan", digits(cursor), digits(count)))
			part := set.membersIn(a.List)
			held := size + partMemberCost*len(part)
			err = cmp.Or(err, s.hold(held))
			more := yield(part, err)
			s.held -= held
			cursor = int(a.Number)
			if !more || err != nil || cursor == 0 {
				return
			}
			count = min(nextCount(count, wanted), count*partBytes/(size+1)+1, lookupMembers)
		}
	}
}

// partMemberCost is the memory of a member of a part, in bytes, without its text: in the answer, in the part, and in a lookup.
const partMemberCost = 128

// nextCount returns how many members follow a part of count. Parts grow slowly once the caller may have enough.
func nextCount(count int, wanted int64) int {
	return int(max(min(16*int64(count), wanted), 2*int64(count)))
}

// membersIn converts the list of a scan.
func (set operand) membersIn(list [][]byte) []scored {
	if set.sorted {
		return scoredOf(list)
	}
	return scoredOnce(list)
}

// scoredOnce gives the members of a plain set the score 1.
func scoredOnce(names [][]byte) []scored {
	members := make([]scored, len(names))
	for i, name := range names {
		members[i] = scored{name, 1}
	}
	return members
}

// match calls found for each of the wanted members that a set has, with its position in wanted and its score in the set.
func (s *setReader) match(set operand, wanted *scoredSet, found func(i int, score float64)) error {
	maxBytes := s.t.Limits().MaxValue
	tooLong := func(e scored) bool { return len(e.member) > maxBytes } // for an argument: the limit was lowered after it was added
	if set.size < wholeRatio*len(wanted.list) || slices.ContainsFunc(wanted.list, tooLong) {
		return s.matchByScan(set, wanted, found)
	}
	count := set.lookupCount(len(wanted.list))
	for done := 0; done < len(wanted.list); {
		names := firstMembers(wanted.list[done:], count, maxBytes)
		a, _, err := s.t.readPart(set.read("smismember", "zmscore", names...))
		if err != nil {
			return err
		}
		for i, answer := range a.List {
			if answer != nil {
				found(done+i, set.scoreIn(answer))
			}
		}
		done += len(names)
	}
	return nil
}

func (s *setReader) matchByScan(set operand, wanted *scoredSet, found func(i int, score float64)) error {
	for part, err := range s.parts(set, allMembers) {
		if err != nil {
			return err
		}
		for _, e := range part {
			if i, isWanted := wanted.find(e.member); isWanted {
				found(i, e.score)
			}
		}
	}
	return nil
}

// scoreIn returns the score in an answer of SMISMEMBER or ZMSCORE for a member that exists.
func (set operand) scoreIn(answer []byte) float64 {
	if !set.sorted {
		return 1
	}
	score, _ := number.ParseScore(answer) // the node has written it
	return score
}

// lookupCount returns how many of the wanted members one read names. In a much larger set, each takes a page of its own.
func (set operand) lookupCount(wanted int) int {
	const sparseRatio, sparseMembers = 16, 1024
	if set.size > sparseRatio*wanted {
		return sparseMembers
	}
	return lookupMembers
}

// firstMembers returns up to count members, as many as one read can name.
func firstMembers(list []scored, count, maxBytes int) [][]byte {
	list = list[:min(len(list), count)]
	names := make([][]byte, 0, len(list))
	for _, e := range list {
		maxBytes -= len(e.member)
		if maxBytes < 0 {
			break
		}
		names = append(names, e.member)
	}
	return names
}
