package resp

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Unions, intersections and differences of sets and sorted sets. They read whole sets, and store the result as one transaction.

func combineCommands() []command {
	const movable, storing = "readonly movablekeys", "write denyoom"
	return []command{
		{name: "sunion", arity: -2, flags: "readonly", keys: allKeys, steps: stepsSets, summary: "Returns the union of sets."},
		{name: "sinter", arity: -2, flags: "readonly", keys: allKeys, steps: stepsSets, summary: "Returns the intersection of sets."},
		{name: "sdiff", arity: -2, flags: "readonly", keys: allKeys, steps: stepsSets, summary: "Returns the difference of sets."},
		{name: "sunionstore", arity: -3, flags: storing, keys: allKeys, steps: stepsSets, summary: "Stores the union of sets."},
		{name: "sinterstore", arity: -3, flags: storing, keys: allKeys, steps: stepsSets, summary: "Stores the intersection of sets."},
		{name: "sdiffstore", arity: -3, flags: storing, keys: allKeys, steps: stepsSets, summary: "Stores the difference of sets."},
		{name: "sintercard", arity: -3, flags: movable, counted: 1, steps: stepsSetCard, summary: "Counts the members of the intersection of sets."},
		{name: "zunion", arity: -3, flags: movable, counted: 1, steps: stepsSorted, summary: "Returns the union of sorted sets."},
		{name: "zinter", arity: -3, flags: movable, counted: 1, steps: stepsSorted, summary: "Returns the intersection of sorted sets."},
		{name: "zdiff", arity: -3, flags: movable, counted: 1, steps: stepsSorted, summary: "Returns the difference of sorted sets."},
		{name: "zintercard", arity: -3, flags: movable, counted: 1, steps: stepsSorted, summary: "Counts the members of the intersection of sorted sets."},
		{name: "zunionstore", arity: -4, flags: storing + " movablekeys", keys: oneKey, counted: 2, steps: stepsSorted, summary: "Stores the union of sorted sets."},
		{name: "zinterstore", arity: -4, flags: storing + " movablekeys", keys: oneKey, counted: 2, steps: stepsSorted, summary: "Stores the intersection of sorted sets."},
		{name: "zdiffstore", arity: -4, flags: storing + " movablekeys", keys: oneKey, counted: 2, steps: stepsSorted, summary: "Stores the difference of sorted sets."},
		{name: "zrangestore", arity: -5, flags: storing, keys: twoKeys, steps: stepsRangeStore, summary: "Stores a range of members of a sorted set."},
	}
}

// scored is a member of a set, with its score. Members of plain sets have the score 1.
type scored struct {
	member []byte
	score  float64
}

// scoredCost is the memory of a scored in bytes, also as part of a result, without its member.
const scoredCost = 128

// combination is a union, intersection or difference.
type combination struct {
	kind      string // union, inter or diff
	keys      [][]byte
	weights   []float64 // nil: all are 1
	aggregate func(a, b float64) float64
	scores    bool  // answer with them, too
	limit     int64 // of what is counted; 0: none
}

// kindOf returns which combination a command makes.
func (cmd *command) kindOf() string {
	return strings.TrimSuffix(strings.TrimSuffix(cmd.name[1:], "store"), "card")
}

func stepsSets(t *attempt, q query, r *wire.Reply) error {
	x := combination{kind: q.kindOf(), keys: q.args, aggregate: leastScore}
	stores := strings.HasSuffix(q.name, "store")
	if stores {
		x.keys = q.args[1:]
	}
	found, err := x.in(t, false)
	if err != nil {
		return err
	}
	members := make([][]byte, len(found))
	for i, e := range found {
		members[i] = e.member
	}
	if stores {
		return t.replace(q.args[0], "sadd", members, len(members), r)
	}
	r.Set(len(members))
	r.Each(members, r.Bulk)
	return nil
}

const errLimitNegative = wire.Error("ERR LIMIT can't be negative")

func stepsSetCard(t *attempt, q query, r *wire.Reply) error {
	n, ok := number.ParseInteger(q.args[0])
	switch {
	case !ok || n < 1:
		return errNumKeys
	case n > int64(len(q.args)-1):
		return wire.Error("ERR Number of keys can't be greater than number of args")
	}
	x := combination{kind: "inter", keys: q.args[1 : 1+n], aggregate: leastScore}
	for rest := q.args[1+n:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) < 2 || !strings.EqualFold(string(rest[0]), "limit") {
			return wire.ErrSyntax
		}
		if x.limit, ok = number.ParseInteger(rest[1]); !ok || x.limit < 0 {
			return errLimitNegative
		}
	}
	found, err := x.in(t, false)
	x.count(r, found)
	return err
}

func (x *combination) count(r *wire.Reply, found []scored) {
	n := int64(len(found))
	if x.limit > 0 {
		n = min(n, x.limit)
	}
	r.Integer(n)
}

func stepsSorted(t *attempt, q query, r *wire.Reply) error {
	args := q.args[q.counted-1:]
	n, ok := number.ParseInteger(args[0])
	switch {
	case !ok:
		return wire.ErrNotInteger
	case n < 1:
		return wire.Error("ERR at least 1 input key is needed for '" + q.name + "' command")
	case n > int64(len(args)-1):
		return wire.ErrSyntax
	}
	x := combination{kind: q.kindOf(), keys: args[1 : 1+n], aggregate: addScores}
	if err := x.options(q, args[1+n:]); err != nil {
		for _, key := range x.keys { // a wrong type is told first
			if _, wrong := t.typed(key, "zset", "set"); wrong != nil {
				return wrong
			}
		}
		return err
	}
	found, err := x.in(t, true)
	switch {
	case err != nil:
		return err
	case q.name == "zintercard":
		x.count(r, found)
	case q.counted == 2:
		return t.replaceSorted(q.args[0], found, r)
	case x.scores:
		list := make([][]byte, 0, 2*len(found))
		for _, e := range found {
			list = append(list, e.member, number.AppendScore(nil, e.score))
		}
		r.Pairs(list, r.Score)
	default:
		r.Array(len(found))
		for _, e := range found {
			r.Bulk(e.member)
		}
	}
	return nil
}

// options reads what follows the keys.
func (x *combination) options(q query, rest [][]byte) error {
	counts, merges := q.name == "zintercard", x.kind != "diff" && q.name != "zintercard"
	for len(rest) > 0 {
		option := strings.ToLower(string(rest[0]))
		switch rest = rest[1:]; {
		case option == "weights" && merges && len(rest) >= len(x.keys):
			x.weights = make([]float64, len(x.keys))
			for i := range x.weights {
				var ok bool
				if x.weights[i], ok = number.ParseScore(rest[i]); !ok {
					return wire.Error("ERR weight value is not a float")
				}
			}
			rest = rest[len(x.keys):]
		case option == "aggregate" && merges && len(rest) > 0:
			x.aggregate = map[string]func(a, b float64) float64{"sum": addScores, "min": leastScore, "max": greatestScore}[strings.ToLower(string(rest[0]))]
			if x.aggregate == nil {
				return wire.ErrSyntax
			}
			rest = rest[1:]
		case option == "withscores" && !counts && q.counted == 1:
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

// The scores of a member are merged as Redis does it, also where one is no number: infinity without infinity is 0.

func addScores(a, b float64) float64 { return orZero(a + b) }

func leastScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greatestScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

func orZero(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

// in reads the sets, and returns the combination in the order of scores.
func (x *combination) in(t *attempt, sorted bool) ([]scored, error) {
	memory := t.conn.newPart()
	defer memory.Set(0)
	sets, size := make([][]scored, len(x.keys)), 0
	for i, key := range x.keys {
		var err error
		if sets[i], err = t.members(key, sorted); err != nil {
			return nil, err
		}
		size += scoredCost * len(sets[i])
		if memory.Set(size); size > wire.LargeAnswer && !memory.Account.Await() {
			return nil, wire.ErrLongAnswer // the connection is being closed
		}
		for j := range sets[i] {
			if x.weights != nil {
				sets[i][j].score *= x.weights[i]
			}
		}
	}
	if x.kind != "diff" { // sums of fractions depend on the order
		slices.SortStableFunc(sets, func(a, b []scored) int { return cmp.Compare(len(a), len(b)) })
	}
	list := []scored{}
	for member, score := range x.merge(sets) {
		list = append(list, scored{[]byte(member), score})
	}
	slices.SortFunc(list, func(a, b scored) int { return cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.member, b.member)) })
	return list, nil
}

func (x *combination) merge(sets [][]scored) map[string]float64 {
	all := make(map[string]float64, len(sets[0]))
	for _, e := range sets[0] {
		all[string(e.member)] = orZero(e.score)
	}
	for _, set := range sets[1:] {
		both := map[string]float64{}
		for _, e := range set {
			before, found := all[string(e.member)]
			switch {
			case x.kind == "diff":
				delete(all, string(e.member))
			case x.kind == "inter" && found:
				both[string(e.member)] = x.aggregate(before, e.score)
			case x.kind == "union" && found:
				all[string(e.member)] = x.aggregate(before, orZero(e.score))
			case x.kind == "union":
				all[string(e.member)] = orZero(e.score)
			}
		}
		if x.kind == "inter" {
			all = both
		}
	}
	return all
}

// members returns those of a set. With sorted, it may also be a sorted set.
func (t *attempt) members(key []byte, sorted bool) ([]scored, error) {
	if sorted {
		res := t.run(op.Elements{Key: key, Name: []byte("zrange"), Args: [][]byte{[]byte("0"), []byte("-1"), []byte("withscores")}})
		a, err := res.Elements()
		if err == nil {
			return scoredOf(a.List), nil
		} else if err.Field != op.FieldType {
			return nil, wire.ErrorOf(err)
		}
	}
	list, err := t.list(key, "smembers")
	set := make([]scored, len(list))
	for i, member := range list {
		set[i] = scored{member, 1}
	}
	return set, err
}

// scoredOf converts members with their scores, in turn.
func scoredOf(list [][]byte) []scored {
	set := make([]scored, len(list)/2)
	for i := range set {
		score, _ := number.ParseScore(list[2*i+1]) // the node has written it
		set[i] = scored{list[2*i], score}
	}
	return set
}

// typed reports whether there is a record at key. The error says that it has none of the types.
func (t *attempt) typed(key []byte, types ...string) (found bool, err error) {
	rec, found := t.Lookup(key)
	if found && !slices.Contains(types, op.TypeOf(rec)) {
		return found, wire.ErrorOf(op.ErrWrongType)
	}
	return found, nil
}

// replace puts a new collection of n elements at key, and answers with n.
func (t *attempt) replace(key []byte, write string, all [][]byte, n int, r *wire.Reply) error {
	t.Remove(key)
	r.Integer(int64(n))
	return t.fill(key, write, all)
}

func (t *attempt) replaceSorted(key []byte, set []scored, r *wire.Reply) error {
	list := make([][]byte, 0, 2*len(set))
	for _, e := range set {
		list = append(list, number.AppendScore(nil, e.score), e.member)
	}
	return t.replace(key, "zadd", list, len(set), r)
}

// stepsRangeStore is ZRANGESTORE.
func stepsRangeStore(t *attempt, q query, r *wire.Reply) error {
	args := slices.Clone(q.args[2:])
	byMember := false
	for _, option := range args[2:] {
		if byMember = byMember || strings.EqualFold(string(option), "bylex"); strings.EqualFold(string(option), "withscores") {
			return wire.ErrSyntax
		}
	}
	if !byMember {
		args = append(args, []byte("withscores"))
	}
	list, err := t.list(q.args[1], "zrange", args...)
	if err != nil {
		return err
	}
	if !byMember {
		return t.replaceSorted(q.args[0], scoredOf(list), r)
	}
	all, err := t.members(q.args[1], true) // list has no scores
	if err != nil {
		return err
	}
	wanted := make(map[string]bool, len(list))
	for _, member := range list {
		wanted[string(member)] = true
	}
	return t.replaceSorted(q.args[0], slices.DeleteFunc(all, func(e scored) bool { return !wanted[string(e.member)] }), r)
}
