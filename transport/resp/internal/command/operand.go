package command

import (
	"iter"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// This file reads the inputs of the commands in combine.go: a whole set, a set in parts, or some of its members.
//
// Several reads of one set show one version of it. The transaction runs again if the set has changed in between.

const (
	// A set is read whole if it has fewer than wholeRatio members for each wanted one. That takes one request instead of many.
	wholeRatio = 2
	// lookupMembers is how many members one read names or scans. With more, a node without a replica would fetch pages one by one.
	lookupMembers = exec.SharedArguments
	// leastPart is how many members the first part of a scan has, at least.
	leastPart = 16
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

// setReader reads the operands of one command. The lists that it returns count as memory of the client until release.
type setReader struct {
	t     *Tx
	reply wire.Reply // stays empty: its Memory counts the lists
	held  int        // bytes
}

func newSetReader(t *Tx) *setReader { return &setReader{t: t, reply: t.client.NewReply(0)} }

func (s *setReader) release() { s.reply.Memory.Set(0) }

// all returns the members of a set.
func (s *setReader) all(set operand) ([]scored, error) {
	o := set.read("smembers", "zrange")
	if set.sorted {
		o.Args = words("0", "-1", "withscores")
	}
	members, _, err := s.members(set, o)
	return members, err
}

// parts yields all members of a set, for a caller that may need only about wanted of them. Each part is twice as long as the one before.
func (s *setReader) parts(set operand, wanted int64) iter.Seq2[[]scored, error] {
	return func(yield func([]scored, error) bool) {
		if wanted >= int64(set.size) {
			yield(s.all(set))
			return
		}
		cursor, count := int64(0), max(wanted, leastPart)
		for {
			count = min(count, lookupMembers)
			part, next, err := s.members(set, set.read("sscan", "zscan", strconv.AppendInt(nil, cursor, 10), strconv.AppendInt(nil, count, 10)))
			if !yield(part, err) || next == 0 {
				return
			}
			cursor = next
			count *= 2
		}
	}
}

// members executes a read that answers with members, and for a sorted set with their scores. A scan also answers with a cursor.
func (s *setReader) members(set operand, o op.Elements) (members []scored, cursor int64, err error) {
	if s.t.Context().Err() != nil {
		return nil, 0, wire.ErrLate
	}
	s.t.Trim()
	res := s.t.run(o)
	a, failure := res.ElementsHere()
	if failure != nil {
		return nil, 0, wire.ErrorOf(failure)
	}
	if set.sorted {
		members = scoredOf(a.List)
	} else {
		members = scoredOnce(a.List)
	}
	s.held += len(res.Detail) + scoredCost*len(members)
	if err := s.reply.Memory.Await(s.held); err != nil {
		return nil, 0, wire.NoMemory(err)
	}
	return members, a.Number, nil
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
func (s *setReader) match(set operand, wanted []scored, found func(i int, score float64)) error {
	maxBytes := s.t.Limits().MaxValue
	tooLong := func(e scored) bool { return len(e.member) > maxBytes } // for an argument: the limit was lowered after it was added
	if set.size < wholeRatio*len(wanted) || slices.ContainsFunc(wanted, tooLong) {
		return s.matchWhole(set, wanted, found)
	}
	for done := 0; done < len(wanted); {
		if s.t.Context().Err() != nil {
			return wire.ErrLate
		}
		names := firstMembers(wanted[done:], maxBytes)
		res := s.t.run(set.read("smismember", "zmscore", names...))
		a, err := res.ElementsHere()
		if err != nil {
			return wire.ErrorOf(err)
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

func (s *setReader) matchWhole(set operand, wanted []scored, found func(i int, score float64)) error {
	members, err := s.all(set)
	positions := positionsOf(wanted)
	for _, e := range members {
		if i, isWanted := positions[string(e.member)]; isWanted {
			found(i, e.score)
		}
	}
	return err
}

// scoreIn returns the score in an answer of SMISMEMBER or ZMSCORE for a member that exists.
func (set operand) scoreIn(answer []byte) float64 {
	if !set.sorted {
		return 1
	}
	score, _ := number.ParseScore(answer) // the node has written it
	return score
}

// firstMembers returns as many members as one read can name.
func firstMembers(list []scored, maxBytes int) [][]byte {
	list = list[:min(len(list), lookupMembers)]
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

func positionsOf(list []scored) map[string]int {
	positions := make(map[string]int, len(list))
	for i, e := range list {
		positions[string(e.member)] = i
	}
	return positions
}
