package collection

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sort"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// span is a part of a sorted set: between two ranks, scores or members.
type span struct {
	by      parseBound // nil: by rank
	members bool       // by member
	reverse bool
	scores  bool // answer with them, too
	limited bool
	skip    int64
	count   int64 // -1: all

	first, last int64 // ranks; negative ones count from the end
	low, high   bound
}

// bound returns the rank of the first member behind it, among the members of z.
type bound func(z sortedSet) int

// parseBound parses a bound. A lower one is in front of what it names, unless that is excluded; an upper one is behind it.
type parseBound func(text []byte, upper bool) (bound, error)

var (
	errScoreRange  = errors.New("min or max is not a float")
	errMemberRange = errors.New("min or max not valid string range item")
	errLimit       = errors.New("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	errMemberScore = errors.New("syntax error, WITHSCORES not supported in combination with BYLEX")
)

func parseScoreBound(text []byte, upper bool) (bound, error) {
	behind := upper
	if len(text) > 0 && text[0] == '(' {
		text, behind = text[1:], !upper
	}
	score, ok := number.ParseScore(text)
	if !ok && len(text) > 0 { // none is 0
		return nil, errScoreRange
	}
	ordered := binary.BigEndian.Uint64(orderedScore(score))
	if behind {
		ordered++
	}
	return func(z sortedSet) int { return z.rankOf(binary.BigEndian.AppendUint64([]byte{'s'}, ordered)) }, nil
}

// parseMemberBound is for sets whose members are in the order of their bytes. Usually they all have one score.
func parseMemberBound(text []byte, upper bool) (bound, error) {
	switch {
	case string(text) == "-":
		return func(sortedSet) int { return 0 }, nil
	case string(text) == "+":
		return func(z sortedSet) int { return z.members() }, nil
	case len(text) == 0 || text[0] != '[' && text[0] != '(':
		return nil, errMemberRange
	}
	member := text[1:len(text):len(text)]
	if upper == (text[0] == '[') {
		member = append(member, 0) // the next member that there can be
	}
	return func(z sortedSet) int {
		if z.LikeRedis && z.scoresDiffer() {
			return sort.Search(z.members(), func(rank int) bool {
				key := z.scoredAt(rank)
				return bytes.Compare(key[min(scoredHead, len(key)):], member) >= 0
			})
		}
		if key := z.scoredAt(0); key != nil {
			return z.rankOf(append(key[:scoredHead:scoredHead], member...))
		}
		return 0
	}, nil
}

func (z sortedSet) scoresDiffer() bool {
	first := z.scoredAt(0)
	last := z.scoredAt(z.members() - 1)
	return !bytes.HasPrefix(last, first[:min(scoredHead, len(first))])
}

// scoredAt returns the scoredKey of the member at a rank, or nil in an empty set.
func (z sortedSet) scoredAt(rank int) (key []byte) {
	if z.inlined() {
		return z.inlineScoredAt(rank)
	}
	key, _ = z.at(z.members() + rank)
	return key
}

// rankOf returns how many members have a lesser scoredKey.
func (z sortedSet) rankOf(key []byte) int {
	if z.inlined() {
		return z.inlineRankOf(key)
	}
	rank, _ := z.Rank(key)
	return rank - z.members()
}

// parse reads the two bounds. In reverse, the upper one comes first.
func (s *span) parse(first, last []byte) (err error) {
	if s.by == nil {
		s.first, s.last, err = parseTwo(first, last)
		return err
	}
	if s.reverse {
		first, last = last, first
	}
	if s.low, err = s.by(first, false); err != nil {
		return err
	}
	s.high, err = s.by(last, true)
	return err
}

// in returns the ranks of a span in the order of scores.
func (s *span) in(z sortedSet) (from, to int) {
	n := z.members()
	if s.by == nil {
		from, to = between(s.first, s.last, n)
		if s.reverse {
			from, to = n-to, n-from
		}
		return from, to
	}
	from = s.low(z)
	to = max(from, s.high(z))
	if !s.limited {
		return from, to
	}
	if s.skip < 0 {
		return from, from
	}
	skip := int(min(s.skip, int64(to-from)))
	count := to - from - skip
	if s.count >= 0 {
		count = int(min(s.count, int64(count)))
	}
	if s.reverse {
		return to - skip - count, to - skip
	}
	return from + skip, from + skip + count
}

// between returns the part of n elements from first to last, both included. Negative positions count from the end.
func between(first, last int64, n int) (from, to int) {
	if first < 0 {
		first = max(first+int64(n), 0)
	}
	if last < 0 {
		last += int64(n)
	}
	last = min(last, int64(n)-1)
	if first > last {
		return 0, 0
	}
	return int(first), int(last) + 1
}

// parseRange is for ZRANGE and its relatives. Only ZRANGE has the options by which it becomes each of these.
func parseRange(s span, all bool) parser[sortedSet] {
	return func(args [][]byte) (do[sortedSet], error) {
		s := s
		if err := s.options(args[2:], all); err != nil {
			return nil, err
		}
		if err := s.parse(args[0], args[1]); err != nil {
			return nil, err
		}
		return func(z sortedSet) {
			from, to := s.in(z)
			shape := Values
			if s.scores {
				shape = Scored
			}
			z.scored(shape, from, to, s.reverse, s.scores)
		}, nil
	}
}

func (s *span) options(args [][]byte, all bool) error {
	for ; len(args) > 0; args = args[1:] {
		switch option := lower(args[0]); {
		case option == "withscores":
			s.scores = true
		case option == "limit" && len(args) > 2:
			var err error
			if s.skip, s.count, err = parseTwo(args[1], args[2]); err != nil {
				return err
			}
			s.limited, args = true, args[2:]
		case option == "byscore" && all && s.by == nil:
			s.by = parseScoreBound
		case option == "bylex" && all && s.by == nil:
			s.by, s.members = parseMemberBound, true
		case option == "rev" && all && !s.reverse:
			s.reverse = true
		default:
			return ErrSyntax
		}
	}
	switch {
	case s.limited && s.count != -1 && s.by == nil:
		return errLimit
	case s.scores && s.members:
		return errMemberScore
	}
	return nil
}

// parseCountSpan is for commands that answer with the number of members in a span. With cut, they also remove these.
func parseCountSpan(by parseBound, cut bool) parser[sortedSet] {
	return func(args [][]byte) (do[sortedSet], error) {
		s := span{by: by}
		err := s.parse(args[0], args[1])
		return func(z sortedSet) {
			from, to := s.in(z)
			if cut {
				z.scored(Values, from, to, false, false)
				z.removeRanked(from, to, 1)
			}
			z.number(to - from)
		}, err
	}
}
