package command

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func sortedCommands() []Spec {
	return []Spec{
		{Name: "bzmpop", Arity: -5, ACL: "sortedset", Summary: "Is ZMPOP, but waits for a member.",
			Flags: Write | Blocking | MovableKeys, Counted: 2, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "bzpopmax", Arity: -3, ACL: "sortedset", Summary: "Takes the highest member of the first sorted set that has one, or waits.",
			Flags: Write | Blocking | Fast, Keys: butLast, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "bzpopmin", Arity: -3, ACL: "sortedset", Summary: "Takes the lowest member of the first sorted set that has one, or waits.",
			Flags: Write | Blocking | Fast, Keys: butLast, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "zadd", Arity: -4, ACL: "sortedset", Summary: "Puts members into a sorted set, or changes their scores.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Op: opElements, check: checkScores,
			Notify: notifyAdded, fixedEvents: addsWithoutOptions},
		{Name: "zcard", Arity: 2, ACL: "sortedset", Summary: "Counts the members of a sorted set.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO", Op: opElements, Lookup: LookUpElements},
		{Name: "zcount", Arity: 4, ACL: "sortedset", Summary: "Counts the members between two scores.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: shortenBounds, Lookup: LookUpElements},
		{Name: "zdiff", Arity: -3, ACL: "sortedset", Summary: "Lists the members of the first sorted set that no other one has.",
			Flags: ReadOnly | MovableKeys | MayBeLong, Counted: 1, KeyFlags: "RO access", Run: runSorted},
		{Name: "zdiffstore", Arity: -4, ACL: "sortedset", Summary: "Stores the result of ZDIFF.",
			Flags: Write | DenyOOM | MovableKeys | MayBeLong, Keys: OneKey, Counted: 2, KeyFlags: "OW update, RO access", Sources: LaterSources,
			Claim: claimAnySize, Run: runSorted},
		{Name: "zincrby", Arity: 4, ACL: "sortedset", Summary: "Adds a number to the score of a member.",
			Flags: Write | DenyOOM | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: claimElements, Op: opElements,
			check: func(args [][]byte) error { return checkScore(&args[0]) }, Event: "zincr"},
		{Name: "zinter", Arity: -3, ACL: "sortedset", Summary: "Lists the members that several sorted sets share.",
			Flags: ReadOnly | MovableKeys | MayBeLong, Counted: 1, KeyFlags: "RO access", Run: runSorted},
		{Name: "zintercard", Arity: -3, ACL: "sortedset", Summary: "Counts the members that several sorted sets share.",
			Flags: ReadOnly | MovableKeys | MayBeLong, Counted: 1, KeyFlags: "RO access", Run: runSorted},
		{Name: "zinterstore", Arity: -4, ACL: "sortedset", Summary: "Stores the result of ZINTER.",
			Flags: Write | DenyOOM | MovableKeys | MayBeLong, Keys: OneKey, Counted: 2, KeyFlags: "OW update, RO access", Sources: LaterSources,
			Claim: claimAnySize, Run: runSorted},
		{Name: "zlexcount", Arity: 4, ACL: "sortedset", Summary: "Counts the members between two names.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "zmpop", Arity: -4, ACL: "sortedset", Summary: "Takes members from the first sorted set that has any.",
			Flags: Write | MovableKeys, Counted: 1, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval, Run: runPop},
		{Name: "zmscore", Arity: -3, ACL: "sortedset", Summary: "Reads the scores of several members.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "zpopmax", Arity: -2, ACL: "sortedset", Summary: "Takes the members with the highest scores.",
			Flags: Write | Fast | TakesCount | plainAnswer, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval,
			Op: opElements},
		{Name: "zpopmin", Arity: -2, ACL: "sortedset", Summary: "Takes the members with the lowest scores.",
			Flags: Write | Fast | TakesCount | plainAnswer, Keys: OneKey, KeyFlags: "RW access delete", Sources: NoSources, Claim: ClaimRemoval,
			Op: opElements},
		{Name: "zrandmember", Arity: -2, ACL: "sortedset", Summary: "Picks members of a sorted set at random.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opElements, check: checkRandom,
			Lookup: LookUpElements},
		{Name: "zrange", Arity: -4, ACL: "sortedset", Summary: "Reads the members between two ranks, scores or names.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: shortenRange, list: &listReader{"zcard", readRange},
			Lookup: LookUpElements},
		{Name: "zrangebylex", Arity: -4, ACL: "sortedset", Summary: "Reads the members between two names.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "zrangebyscore", Arity: -4, ACL: "sortedset", Summary: "Reads the members between two scores.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: shortenBounds, list: &listReader{"zcard", readRange},
			Lookup: LookUpElements},
		{Name: "zrangestore", Arity: -5, ACL: "sortedset", Summary: "Stores the result of ZRANGE.",
			Flags: Write | DenyOOM | MayBeLong, Keys: twoKeys, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize,
			Run: runRangeStore},
		{Name: "zrank", Arity: -3, ACL: "sortedset", Summary: "Shows the position of a member, from the lowest score on.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: atMost(2, wire.ErrArity("zrank")),
			Lookup: LookUpElements},
		{Name: "zrem", Arity: -3, ACL: "sortedset", Summary: "Takes given members out of a sorted set.",
			Flags: Write | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "zremrangebylex", Arity: 4, ACL: "sortedset", Summary: "Removes the members between two names.",
			Flags: Write | Unbounded | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "zremrangebyrank", Arity: 4, ACL: "sortedset", Summary: "Removes the members between two ranks.",
			Flags: Write | Unbounded | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements},
		{Name: "zremrangebyscore", Arity: 4, ACL: "sortedset", Summary: "Removes the members between two scores.",
			Flags: Write | Unbounded | plainAnswer, Keys: OneKey, KeyFlags: "RW delete", Claim: ClaimRemoval, Op: opElements, check: shortenBounds},
		{Name: "zrevrange", Arity: -4, ACL: "sortedset", Summary: "Reads the members between two ranks, the highest first.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, list: &listReader{"zcard", readRange}, Lookup: LookUpElements},
		{Name: "zrevrangebylex", Arity: -4, ACL: "sortedset", Summary: "Is ZRANGEBYLEX, the highest first.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "zrevrangebyscore", Arity: -4, ACL: "sortedset", Summary: "Is ZRANGEBYSCORE, the highest first.",
			Flags: ReadOnly | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: shortenBounds, list: &listReader{"zcard", readRange},
			Lookup: LookUpElements},
		{Name: "zrevrank", Arity: -3, ACL: "sortedset", Summary: "Shows the position of a member, from the highest score on.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: atMost(2, wire.ErrArity("zrevrank")),
			Lookup: LookUpElements},
		{Name: "zscan", Arity: -3, ACL: "sortedset", Summary: "Reads a sorted set step by step, with a cursor.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Op: opScan, Lookup: LookUpOperation},
		{Name: "zscore", Arity: 3, ACL: "sortedset", Summary: "Reads the score of one member.",
			Flags: ReadOnly | Fast | plainAnswer, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpElements},
		{Name: "zunion", Arity: -3, ACL: "sortedset", Summary: "Lists the members of several sorted sets, each once.",
			Flags: ReadOnly | MovableKeys | MayBeLong, Counted: 1, KeyFlags: "RO access", Run: runSorted},
		{Name: "zunionstore", Arity: -4, ACL: "sortedset", Summary: "Stores the result of ZUNION.",
			Flags: Write | DenyOOM | MovableKeys | MayBeLong, Keys: OneKey, Counted: 2, KeyFlags: "OW update, RO access", Sources: LaterSources,
			Claim: claimAnySize, Run: runSorted},
	}
}

// checkScores is for ZADD.
func checkScores(args [][]byte) error {
	for len(args) > 0 && !isPlainScore(args[0]) && isOptionOfAdd(args[0]) {
		args = args[1:]
	}
	for i := 0; len(args)%2 == 0 && i < len(args); i += 2 {
		if err := checkScore(&args[i]); err != nil {
			return err
		}
	}
	return nil
}

// notifyAdded is for ZADD. It answers with a score only if it has the option INCR.
func notifyAdded(t *Tx, o op.Element) func(op.Result, bool) {
	return func(res op.Result, changed bool) {
		t.notifyIf(changed && res.Found, o, "zincr")
		t.notifyIf(changed && !res.Found, o, "zadd")
	}
}

func isOptionOfAdd(arg []byte) bool { return is(arg, "nx", "xx", "gt", "lt", "ch", "incr") }

// longNumber is the length in bytes beyond which operations read no number. The rows of their commands shorten it first.
const longNumber = 256

// shortenBounds is for commands whose first two arguments are a range of scores. It rewrites long and hexadecimal ones.
func shortenBounds(args [][]byte) error {
	for i, bound := range args[:2] {
		if len(bound) <= longNumber && !bytes.ContainsAny(bound, "xX") {
			continue
		}
		digits := bytes.TrimPrefix(bound, []byte("("))
		if n, ok := parseScore(digits); ok {
			args[i] = number.AppendScore(bytes.Clone(bound[:len(bound)-len(digits)]), n)
		}
	}
	return nil
}

// shortenRange is for ZRANGE.
func shortenRange(args [][]byte) error {
	if hasOption(args[2:], "byscore") {
		return shortenBounds(args)
	}
	return nil
}

// isPlainScore reports whether an argument is short, and has no letters.
func isPlainScore(arg []byte) bool {
	return len(arg) <= longNumber && !slices.ContainsFunc(arg, func(b byte) bool { return b > '9' })
}

// checkScore refuses numbers that are too large, and writes hexadecimal and long ones as others.
func checkScore(arg *[]byte) error {
	if isPlainScore(*arg) {
		return nil
	}
	digits := bytes.ToLower(bytes.TrimLeft(*arg, "+-"))
	hexadecimal := bytes.HasPrefix(digits, []byte("0x"))
	if !hexadecimal && len(*arg) <= longNumber && !bytes.Contains(digits, []byte("e")) {
		return nil
	}
	text := string(*arg)
	if hexadecimal && !bytes.Contains(digits, []byte("p")) {
		text += "p0"
	}
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return wire.ErrNotFloat
	case err == nil && !math.IsNaN(n) && (hexadecimal || len(text) > longNumber):
		*arg = number.AppendScore(nil, n)
	}
	return nil
}

// parseScore reads a number in all forms that Redis takes.
func parseScore(arg []byte) (float64, bool) {
	if checkScore(&arg) != nil {
		return 0, false
	}
	return number.ParseScore(arg)
}

func runSorted(t *Tx, q Request, r *wire.Reply) error {
	args := q.Args[q.Counted-1:]
	n, ok := number.ParseInteger(args[0])
	switch {
	case !ok:
		return wire.ErrNotInteger
	case n < 1:
		return wire.Error("ERR at least 1 input key is needed for '" + q.Name + "' command")
	case n > int64(len(args)-1):
		return wire.ErrSyntax
	}
	x := combination{kind: q.kindOf(), keys: args[1 : 1+n], aggregate: addScores}
	if err := x.options(q, args[1+n:]); err != nil {
		for _, key := range x.keys { // a wrong type is told first
			if _, wrong := t.Typed(key, "zset", "set"); wrong != nil {
				return wrong
			}
		}
		return err
	}
	if q.Name == "zintercard" {
		return x.count(t, true, r)
	}
	reader := newSetReader(t)
	defer reader.release()
	found, err := x.in(reader, true)
	switch {
	case err != nil:
		return err
	case q.Counted == 2:
		return reader.replaceSorted(q, found, r)
	case x.scores:
		renderScored(r, found)
	default:
		r.Array(len(found))
		for _, e := range found {
			r.Bulk(e.member)
		}
	}
	return nil
}

// options reads what follows the keys.
func (x *combination) options(q Request, rest [][]byte) error {
	counts := strings.HasSuffix(q.Name, "card")
	merges := x.kind != "diff" && !counts
	for len(rest) > 0 {
		option := strings.ToLower(string(rest[0]))
		switch rest = rest[1:]; {
		case option == "weights" && merges && len(rest) >= len(x.keys):
			x.weights = make([]float64, len(x.keys))
			for i := range x.weights {
				var ok bool
				if x.weights[i], ok = parseScore(rest[i]); !ok {
					return wire.Error("ERR weight value is not a float")
				}
			}
			rest = rest[len(x.keys):]
		case option == "aggregate" && merges && len(rest) > 0:
			x.aggregate = map[string]func(a, b float64) float64{"sum": addScores, "count": addScores, "min": leastScore, "max": greatestScore}[strings.ToLower(string(rest[0]))]
			x.counts = is(rest[0], "count")
			if x.aggregate == nil {
				return wire.ErrSyntax
			}
			rest = rest[1:]
		case option == "withscores" && !counts && q.Counted == 1:
			x.scores = true
		case option == "limit" && counts && len(rest) > 0:
			var ok bool
			if x.limit, ok = number.ParseInteger(rest[0]); !ok || x.limit < 0 {
				return errLimitNegative
			}
			rest = rest[1:]
		default:
			return wire.ErrSyntax
		}
	}
	return nil
}

// renderScored appends members with their scores, as Reply.Pairs does.
func renderScored(r *wire.Reply, set []scored) {
	if r.Proto < 3 {
		r.Array(2 * len(set))
	} else {
		r.Array(len(set))
	}
	var score []byte
	for _, e := range set {
		if r.Proto >= 3 {
			r.Array(2)
		}
		score = number.AppendScore(reuse.Empty(score), e.score)
		r.Bulk(e.member)
		r.Score(score)
	}
}

// replaceSorted stores a sorted set at the first key of a command.
func (s *setReader) replaceSorted(q Request, set []scored, r *wire.Reply) error {
	if err := s.hold((storedMemberCost + storedScoreCost) * len(set)); err != nil {
		return err
	}
	list := make([][]byte, 0, 2*len(set))
	for _, e := range set {
		list = append(list, number.AppendScore(nil, e.score), e.member)
	}
	return s.t.replace(q.Args[0], q.Name, "zadd", list, len(set), r)
}

// runRangeStore is ZRANGESTORE.
func runRangeStore(t *Tx, q Request, r *wire.Reply) error {
	args := slices.Clone(q.Args[2:])
	if err := shortenRange(args); err != nil {
		return err
	}
	if hasOption(args[2:], "withscores") {
		return wire.ErrSyntax
	}
	byMember := hasOption(args[2:], "bylex")
	if !byMember {
		args = append(args, []byte("withscores"))
	}
	list, err := t.list(q.Args[1], "zrange", args...)
	if err != nil {
		return err
	}
	reader := newSetReader(t)
	defer reader.release()
	if !byMember {
		return reader.replaceSorted(q, scoredOf(list), r)
	}
	set, err := reader.withScores(q.Args[1], list)
	if err != nil {
		return err
	}
	return reader.replaceSorted(q, set, r)
}

// withScores looks up the scores of members of the sorted set at key.
func (s *setReader) withScores(key []byte, members [][]byte) ([]scored, error) {
	source, err := s.t.operandAt(key, true)
	if err != nil {
		return nil, err
	}
	list := scoredOnce(members)
	return list, s.match(source, &scoredSet{list: list}, func(i int, score float64) { list[i].score = score })
}

// addsWithoutOptions reports whether a ZADD has no option, such as INCR.
func addsWithoutOptions(o op.Element) bool { return isPlainScore(o.Args[0]) }
