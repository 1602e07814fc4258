package command

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Unions, intersections and differences of sets and sorted sets. Each runs in one transaction, which also stores the result.
//
// A union reads all its sets. An intersection reads the smallest set, and a difference the first one. They look up those members in the
// other sets, see operand.go. So a large set adds only a logarithm to their cost.
//
// Sets are read in parts. A command holds its result, and one part. Only a difference may hold more: members that smaller sets remove later.

// scoredCost is the memory of a place that GEOSEARCH has found, in bytes, without its member.
const scoredCost = 128

// What it takes to store a member, in bytes, besides the result and its pages: the arguments, and the order of the load.
const (
	storedMemberCost = 32
	storedScoreCost  = 48
)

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

// in returns the combination in the order of scores. With sorted, the keys may also have sorted sets. The list counts as memory of reader.
func (x *combination) in(reader *setReader, sorted bool) ([]scored, error) {
	sets, err := x.operands(reader.t, sorted)
	if err != nil {
		return nil, err
	}
	switch x.kind {
	case "union":
		err = x.unite(reader, sets)
	case "inter":
		err = x.collect(reader, sets[0], func(part []scored) ([]scored, error) { return x.intersect(reader, part, sets[1:]) })
	default:
		err = x.differ(reader, sets[0], sets[1:])
	}
	if err != nil {
		return nil, err
	}
	reader.result.dropIndex()
	slices.SortFunc(reader.result.list, compareScored)
	return reader.result.list, nil
}

func compareScored(a, b scored) int {
	if a.score != b.score {
		return cmp.Compare(a.score, b.score)
	}
	return bytes.Compare(a.member, b.member)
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

// unite adds the members of sets to the result.
func (x *combination) unite(reader *setReader, sets []operand) error {
	result := &reader.result
	for _, set := range sets {
		for part, err := range reader.parts(set, allMembers) {
			if err != nil {
				return err
			}
			for _, e := range part {
				e.score = orZero(x.weighted(set, e.score))
				i, found := result.find(e.member)
				if found {
					result.list[i].score = x.aggregate(result.list[i].score, e.score)
				} else {
					result.add(e)
				}
			}
		}
	}
	return nil
}

// collect adds the members of a set that pass a filter to the empty result.
func (x *combination) collect(reader *setReader, set operand, filter func(part []scored) ([]scored, error)) error {
	for part, err := range reader.parts(set, allMembers) {
		if err != nil {
			return err
		}
		for i := range part {
			part[i].score = orZero(x.weighted(set, part[i].score))
		}
		part, err = filter(part)
		if err != nil {
			return err
		}
		for _, e := range part {
			reader.result.add(e)
		}
	}
	return nil
}

// differ makes the result the members of first that are in none of the others. It looks up each part of first in the large sets. For many
// small sets that would cost too much, so it reads those afterwards.
func (x *combination) differ(reader *setReader, first operand, others []operand) error {
	var large, small []operand
	for _, set := range others {
		if wholeRatio*set.size >= first.size {
			large = append(large, set)
		} else {
			small = append(small, set)
		}
	}
	err := x.collect(reader, first, func(part []scored) ([]scored, error) { return subtract(reader, &scoredSet{list: part}, large) })
	if err != nil {
		return err
	}
	reader.result.list, err = subtract(reader, &reader.result, small)
	return err
}

// intersect returns the members of list that are in all sets.
func (x *combination) intersect(reader *setReader, list []scored, sets []operand) ([]scored, error) {
	for _, set := range sets {
		var common []scored
		err := reader.match(set, &scoredSet{list: list}, func(i int, score float64) {
			common = append(common, scored{list[i].member, x.aggregate(list[i].score, x.weighted(set, score))})
		})
		if err != nil {
			return nil, err
		}
		list = common
	}
	return list, nil
}

// subtract returns the members that are in none of the sets. It overwrites the list of members.
func subtract(reader *setReader, members *scoredSet, sets []operand) ([]scored, error) {
	unwanted := make([]bool, len(members.list))
	for _, set := range sets {
		if err := reader.match(set, members, func(i int, _ float64) { unwanted[i] = true }); err != nil {
			return nil, err
		}
	}
	members.dropIndex()
	rest := members.list[:0] // not overwritten: a filter in place
	for i, e := range members.list {
		if !unwanted[i] {
			rest = append(rest, e)
		}
	}
	return rest, nil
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
	err := t.Events().Overwrite(key, func() error { return t.fill(key, write, all) })
	t.Events().Notify(key, classOf([]byte(write)), event)
	return err
}
