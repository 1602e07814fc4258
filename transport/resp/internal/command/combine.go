package command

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

// The flags of these commands.
const movable, storing = ReadOnly | MovableKeys, Write | DenyOOM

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
	counts    bool  // AGGREGATE COUNT: each member has the score 1
	scores    bool  // answer with them, too
	limit     int64 // of what is counted; 0: none
}

// kindOf returns which combination a command makes.
func (cmd *Spec) kindOf() string {
	return strings.TrimSuffix(strings.TrimSuffix(cmd.Name[1:], "store"), "card")
}

const errLimitNegative = wire.Error("ERR LIMIT can't be negative")

func (x *combination) count(r *wire.Reply, found []scored) {
	n := int64(len(found))
	if x.limit > 0 {
		n = min(n, x.limit)
	}
	r.Integer(n)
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
func (x *combination) in(t *Tx, sorted bool) ([]scored, error) {
	memory := t.client.NewReply(0).Memory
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
			if x.counts {
				sets[i][j].score = 1
			}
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
func (t *Tx) members(key []byte, sorted bool) ([]scored, error) {
	if sorted {
		res := t.run(op.Elements{Key: key, Name: []byte("zrange"), Args: [][]byte{[]byte("0"), []byte("-1"), []byte("withscores")}})
		t.Hold(len(res.Detail))
		a, err := res.ElementsHere()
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

// replace puts a new collection of n elements at key, and answers with n.
func (t *Tx) replace(key []byte, event, write string, all [][]byte, n int, r *wire.Reply) error {
	if r.Integer(int64(n)); n == 0 {
		t.delete(key)
		return nil
	}
	err := t.Overwrite(key, func() error { return t.fill(key, write, all) })
	t.Notify(key, classOf([]byte(write)), event)
	return err
}
