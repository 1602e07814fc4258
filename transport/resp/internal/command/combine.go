package command

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Unions, intersections and differences of sets and sorted sets. Each runs in one transaction, which also stores the result.
//
// A union reads all its sets. An intersection reads the smallest set, and a difference the first one. They look up those members in the
// other sets, see operand.go. So a large set adds only a logarithm to their cost.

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

// in returns the combination in the order of scores. With sorted, the keys may also have sorted sets.
func (x *combination) in(t *Tx, sorted bool) ([]scored, error) {
	reader := newSetReader(t)
	defer reader.release()
	sets, err := x.operands(t, sorted)
	if err != nil {
		return nil, err
	}
	list, err := reader.all(sets[0])
	if err != nil {
		return nil, err
	}
	for i := range list {
		list[i].score = orZero(x.weighted(sets[0], list[i].score))
	}
	switch x.kind {
	case "union":
		list, err = x.unite(reader, list, sets[1:])
	case "inter":
		list, err = x.intersect(reader, list, sets[1:])
	default:
		list, err = subtract(reader, list, sets[1:])
	}
	slices.SortFunc(list, func(a, b scored) int { return cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.member, b.member)) })
	return list, err
}

// count answers with the size of an intersection. With a limit, it reads the smallest set only until it has found enough.
func (x *combination) count(t *Tx, sorted bool, r *wire.Reply) error {
	reader := newSetReader(t)
	defer reader.release()
	sets, err := x.operands(t, sorted)
	if err != nil {
		return err
	}
	limit := cmp.Or(x.limit, math.MaxInt64)
	found := int64(0)
	for part, err := range reader.parts(sets[0], limit) {
		if err == nil {
			part, err = x.intersect(reader, part, sets[1:])
		}
		if err != nil {
			return err
		}
		found += int64(len(part))
		if found >= limit {
			break
		}
	}
	r.Integer(min(found, limit))
	return nil
}

// operands returns the sets in the order in which Redis combines them. Sums of fractions depend on that order.
//
// It reads the record at each key. So a wrong type is always an error, and the commit validates even a set whose members are not needed.
func (x *combination) operands(t *Tx, sorted bool) ([]operand, error) {
	sets := make([]operand, len(x.keys))
	for i, key := range x.keys {
		var err error
		if sets[i], err = t.operandAt(key, sorted); err != nil {
			return nil, err
		}
		if x.weights != nil {
			sets[i].weight = x.weights[i]
		}
	}
	if x.kind != "diff" {
		slices.SortStableFunc(sets, func(a, b operand) int { return cmp.Compare(a.size, b.size) })
	}
	return sets, nil
}

// weighted returns what a score in a set contributes to the result.
func (x *combination) weighted(set operand, score float64) float64 {
	if x.counts {
		return set.weight
	}
	return float64(score * set.weight) // the conversion forbids a fused multiply-add, which rounds otherwise
}

// unite adds the members of sets to list.
func (x *combination) unite(reader *setReader, list []scored, sets []operand) ([]scored, error) {
	positions := positionsOf(list)
	for _, set := range sets {
		members, err := reader.all(set)
		if err != nil {
			return nil, err
		}
		for _, e := range members {
			e.score = orZero(x.weighted(set, e.score))
			if i, found := positions[string(e.member)]; found {
				list[i].score = x.aggregate(list[i].score, e.score)
				continue
			}
			positions[string(e.member)] = len(list)
			list = append(list, e)
		}
	}
	return list, nil
}

// intersect returns the members of list that are in all sets.
func (x *combination) intersect(reader *setReader, list []scored, sets []operand) ([]scored, error) {
	for _, set := range sets {
		var common []scored
		err := reader.match(set, list, func(i int, score float64) {
			common = append(common, scored{list[i].member, x.aggregate(list[i].score, x.weighted(set, score))})
		})
		if err != nil {
			return nil, err
		}
		list = common
	}
	return list, nil
}

// subtract returns the members of list that are in none of the sets.
func subtract(reader *setReader, list []scored, sets []operand) ([]scored, error) {
	unwanted := map[string]bool{}
	for _, set := range sets {
		if set.size >= len(list) {
			if err := reader.match(set, list, func(i int, _ float64) { unwanted[string(list[i].member)] = true }); err != nil {
				return nil, err
			}
			continue
		}
		members, err := reader.all(set) // match would go through the whole list for each small set
		if err != nil {
			return nil, err
		}
		for _, e := range members {
			unwanted[string(e.member)] = true
		}
	}
	return slices.DeleteFunc(list, func(e scored) bool { return unwanted[string(e.member)] }), nil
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
