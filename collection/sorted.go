package collection

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

func sortedVerbs() []Verb {
	return []Verb{
		{"zadd", Sorted, writes, 2, -1, parseAdd},
		{"zincrby", Sorted, writes, 2, 2, func(args [][]byte) (do, error) { return parseAddScored([][]byte{[]byte("incr"), args[0], args[1]}) }},
		{"zrem", Sorted, removes, 1, -1, removeEach((*Call).removeMember)},
		{"zcard", Sorted, reads, 0, 0, always(func(c *Call, _ [][]byte) { c.number(c.members()) })},
		{"zscore", Sorted, reads, 1, 1, always(func(c *Call, args [][]byte) {
			score, found := c.score(args[0])
			c.Answer = Answer{Shape: Score, Value: appendScore(score), Found: found}
		})},
		{"zmscore", Sorted, reads, 1, -1, always(scoresOf)},
		{"zrank", Sorted, reads, 1, 2, parseRank(false)},
		{"zrevrank", Sorted, reads, 1, 2, parseRank(true)},
		{"zpopmin", Sorted, removes, 0, -1, parsePopScored(false)},
		{"zpopmax", Sorted, removes, 0, -1, parsePopScored(true)},
		{"zrandmember", Sorted, reads, 0, 2, parseRandom("withscores", Scored, (*Call).members, func(v []byte) []byte { return appendScore(scoreOf(v)) })},
		{"zscan", Sorted, reads, 2, 2, parsePage('m', wholeSorted, func(c *Call, member, score []byte) { c.add(member, appendScore(scoreOf(score))) })},
		{"zcount", Sorted, reads, 2, 2, parseCountSpan(parseScoreBound, false)},
		{"zlexcount", Sorted, reads, 2, 2, parseCountSpan(parseMemberBound, false)},
		{"zrange", Sorted, reads, 2, -1, parseRange(span{}, true)},
		{"zrevrange", Sorted, reads, 2, -1, parseRange(span{reverse: true}, false)},
		{"zrangebyscore", Sorted, reads, 2, -1, parseRange(span{by: parseScoreBound}, false)},
		{"zrevrangebyscore", Sorted, reads, 2, -1, parseRange(span{by: parseScoreBound, reverse: true}, false)},
		{"zrangebylex", Sorted, reads, 2, -1, parseRange(span{by: parseMemberBound, members: true}, false)},
		{"zrevrangebylex", Sorted, reads, 2, -1, parseRange(span{by: parseMemberBound, members: true, reverse: true}, false)},
		{"zremrangebyrank", Sorted, removes, 2, 2, parseCountSpan(nil, true)},
		{"zremrangebyscore", Sorted, removes, 2, 2, parseCountSpan(parseScoreBound, true)},
		{"zremrangebylex", Sorted, removes, 2, 2, parseCountSpan(parseMemberBound, true)},
	}
}

// members returns their number. Unless it is inline, a member has two pairs: one with its score, and one in the order of scores. The
// former come first.
func (c *Call) members() int {
	if c.inlined() {
		return c.Len()
	}
	return c.Len() / 2
}

// orderedScore returns 8 bytes that are in the order of the scores.
func orderedScore(score float64) []byte { return appendOrdered(nil, score) }

func appendOrdered(b []byte, score float64) []byte {
	return binary.BigEndian.AppendUint64(b, orderedBits(score))
}

// orderedBits returns a number that is in the order of the scores.
func orderedBits(score float64) uint64 {
	bits := math.Float64bits(score + 0) // -0 is 0
	if bits>>63 == 0 {
		return bits | 1<<63
	}
	return ^bits
}

func scoreOf(ordered []byte) float64 {
	if len(ordered) < 8 {
		return 0
	}
	bits := binary.BigEndian.Uint64(ordered)
	if bits>>63 == 1 {
		return math.Float64frombits(bits &^ (1 << 63))
	}
	return math.Float64frombits(^bits)
}

const scoredHead = 1 + 8

func (c *Call) scoredKey(score, member []byte) []byte {
	key := append(append(c.Scratch(scoredHead+len(member)), 's'), score...)
	return longcopy.Append(key, member)
}

func appendScore(score float64) []byte { return number.AppendScore(nil, score) }

func (c *Call) score(member []byte) (score float64, found bool) {
	if c.inlined() {
		e, found := c.findInline(member)
		if !found {
			return 0, false
		}
		return e.value.score(), true
	}
	value, found := c.Get(c.memberKey(member))
	return scoreOf(value), found
}

func (c *Call) setScore(member []byte, score float64) {
	if c.addsInline() {
		fits := c.setInlineScore(member, score)
		if fits {
			return
		}
		c.expand()
	}
	ordered := appendOrdered(c.Scratch(8), score)
	old, replaced := c.put(c.memberKey(member), ordered)
	c.moveScored(member, old, ordered, replaced)
}

// moveScored gives a member its place in the order of scores.
func (c *Call) moveScored(member, before, after []byte, existed bool) {
	if existed {
		c.remove(c.scoredKey(before, member))
	}
	c.put(c.scoredKey(after, member), nil)
}

func (c *Call) removeMember(member []byte) (existed bool) {
	if c.inlined() {
		return c.removeInline(member)
	}
	old, existed := c.remove(c.memberKey(member))
	if existed {
		c.remove(c.scoredKey(old, member))
	}
	return existed
}

func scoresOf(c *Call, args [][]byte) {
	list := make([][]byte, len(args))
	for i, member := range args {
		if score, found := c.score(member); found {
			list[i] = appendScore(score)
		}
	}
	c.values(Scores, list)
}

// addOptions are those of ZADD.
type addOptions struct {
	missing, existing, greater, less bool // only then
	changed                          bool // count what has changed, too
	add                              bool // add to the score
}

var (
	errMissingExisting = errors.New("XX and NX options at the same time are not compatible")
	errCombined        = errors.New("GT, LT, and/or NX options at the same time are not compatible")
	errOnePair         = errors.New("INCR option supports a single increment-element pair")
	errScoreNaN        = errors.New("resulting score is not a number (NaN)")
)

// parseAdd is parseAddScored for ZADD. Its usual form, with one member and no option, allocates nothing.
func parseAdd(args [][]byte) (do, error) {
	if len(args) != 2 {
		return parseAddScored(args)
	}
	if _, ok := number.ParseScore(args[0]); !ok {
		return parseAddScored(args)
	}
	return addOne, nil
}

func addOne(c *Call) {
	score, _ := number.ParseScore(c.args[0])
	c.addScored(addOptions{}, []float64{score}, c.args)
}

func parseAddScored(args [][]byte) (do, error) {
	var o addOptions
options:
	for ; len(args) > 0 && !beginsWithDigit(args[0]); args = args[1:] {
		switch lower(args[0]) {
		case "nx":
			o.missing = true
		case "xx":
			o.existing = true
		case "gt":
			o.greater = true
		case "lt":
			o.less = true
		case "ch":
			o.changed = true
		case "incr":
			o.add = true
		default:
			break options
		}
	}
	switch {
	case len(args) == 0 || len(args)%2 != 0:
		return nil, ErrSyntax
	case o.missing && o.existing:
		return nil, errMissingExisting
	case o.greater && o.less || o.missing && (o.greater || o.less):
		return nil, errCombined
	case o.add && len(args) > 2:
		return nil, errOnePair
	}
	scores := make([]float64, len(args)/2)
	for i := range scores {
		var ok bool
		if scores[i], ok = number.ParseScore(args[2*i]); !ok {
			return nil, ErrFloat
		}
	}
	return func(c *Call) { c.inBulk(len(args), func() { c.addScored(o, scores, args) }) }, nil
}

func beginsWithDigit(b []byte) bool { return len(b) > 0 && '0' <= b[0] && b[0] <= '9' }

func (c *Call) addScored(o addOptions, scores []float64, args [][]byte) {
	n := 0
	for i, score := range scores {
		change := scoreChange{addOptions: o, score: score}
		c.changeScore(args[2*i+1], &change)
		switch {
		case math.IsNaN(change.score):
			c.fail(errScoreNaN)
			return
		case o.add && change.refused:
			c.Answer = Answer{Shape: Score}
			return
		case o.add:
			c.Answer = Answer{Shape: Score, Value: appendScore(change.score), Found: true}
			return
		case change.stores && (!change.found || o.changed):
			n++
		}
	}
	c.number(n)
}

// scoreChange is what ZADD does with one member.
type scoreChange struct {
	addOptions
	score   float64 // the argument, and after decide the new score
	found   bool
	refused bool // by an option
	stores  bool
}

func (s *scoreChange) decide(old float64, found bool) {
	if s.add {
		s.score += old
	}
	s.found = found
	s.refused = s.existing
	if found {
		s.refused = s.missing || s.greater && s.score <= old || s.less && s.score >= old
	}
	s.stores = !s.refused && !math.IsNaN(s.score) && (!found || s.score != old)
}

// changeScore decides on a change, and makes it. Usually it searches the member only once.
func (c *Call) changeScore(member []byte, change *scoreChange) {
	if c.addsInline() || c.bulk != nil {
		change.decide(c.score(member))
		if change.stores {
			c.setScore(member, change.score)
		}
		return
	}
	var before, after []byte
	c.Update(c.memberKey(member), func(old []byte, found bool) ([]byte, bool) {
		change.decide(scoreOf(old), found)
		before, after = old, appendOrdered(c.Scratch(8), change.score)
		return after, change.stores
	})
	if change.stores {
		c.moveScored(member, before, after, change.found)
	}
}

func parseRank(reverse bool) parser {
	return func(args [][]byte) (do, error) {
		if len(args) == 2 && lower(args[1]) != "withscore" {
			return nil, ErrSyntax
		}
		return func(c *Call) {
			c.Answer = Answer{Shape: Place}
			if len(args) == 2 {
				c.Shape = Ranked
			}
			score, found := c.score(args[0])
			if !found {
				return
			}
			rank := c.rankOf(c.scoredKey(orderedScore(score), args[0]))
			if reverse {
				rank = c.members() - 1 - rank
			}
			c.Number, c.Found = int64(rank), true
			if len(args) == 2 {
				c.add(appendScore(score))
			}
		}, nil
	}
}

func parsePopScored(highest bool) parser {
	return func(args [][]byte) (do, error) {
		if len(args) > 1 {
			return nil, ErrSyntax
		}
		count, err := parsePopCount(args)
		return func(c *Call) {
			count := int(min(count, int64(c.members())))
			from := 0
			if highest {
				from = c.members() - count
			}
			shape := Scored
			if len(args) == 0 {
				shape = One
			}
			c.scored(shape, from, from+count, highest, true)
			c.removeRanked(from, from+count, 2)
		}, err
	}
}

// scored answers with the members from rank from to rank to in the order of scores.
func (c *Call) scored(shape Shape, from, to int, reverse, scores bool) {
	c.values(shape, c.roomFor(to-from))
	if c.inlined() {
		c.addInlineScored(from, to, reverse, scores)
		return
	}
	c.Each(c.members()+from, c.members()+to, reverse, func(key, _ []byte) {
		if c.add(key[scoredHead:]); scores {
			c.add(appendScore(scoreOf(key[1:])))
		}
	})
}

// removeRanked removes the members of a sorted set from rank from up to rank to. The answer has them at each step-th place.
func (c *Call) removeRanked(from, to, step int) {
	if !c.bulky(to - from) {
		for i := 0; i < len(c.List); i += step {
			c.removeMember(c.List[i])
		}
		return
	}
	c.cut(c.members()+from, c.members()+to)
	c.removeAll(to-from, func(i int) []byte { return c.memberKey(c.List[i*step]) })
}

func wholeSorted(c *Call) bool {
	if c.members() > smallSet {
		return false
	}
	c.scored(Page, 0, c.members(), false, true)
	return true
}
