package resp

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// modelSet has the scores of members.
type modelSet map[int]int

// multiples returns the first n multiples of step. A member of a sorted set has a score from 0 to 6.
func multiples(step, n int, sorted bool) modelSet {
	set := modelSet{}
	for i := range n {
		set[i*step] = 1
		if sorted {
			set[i*step] = i % 7
		}
	}
	return set
}

// String returns the reply to ZRANGE WITHSCORES.
func (set modelSet) String() string {
	var words []string
	for _, member := range slices.SortedFunc(maps.Keys(set), func(a, b int) int { return cmp.Or(set[a]-set[b], a-b) }) {
		words = append(words, fmt.Sprintf("m%06d %d", member, set[member]))
	}
	return fmt.Sprint(words)
}

// TestCombinationsOfSetsOfAllSizes: the sizes decide whether a set is read whole, scanned, or asked for members in one or several steps.
func TestCombinationsOfSetsOfAllSizes(t *testing.T) {
	t.Parallel()
	sets := map[string]modelSet{
		"none": {}, "sfew": multiples(5, 10, false), "zsome": multiples(7, 300, true),
		"zmany": multiples(3, 8500, true), "smost": multiples(2, 17_500, false),
	}
	for _, remote := range []bool{false, true} {
		node := newTestNode(t)
		node.remote = remote
		c := connect(t, node)
		for key, set := range sets {
			var args strings.Builder
			for member, score := range set {
				if key[0] == 'z' {
					fmt.Fprint(&args, " ", score)
				}
				fmt.Fprintf(&args, " m%06d", member)
			}
			if len(set) > 0 {
				c.want(key[:1]+"add "+key+args.String(), ":"+strconv.Itoa(len(set)))
			}
		}
		for a := range sets {
			for b := range sets {
				checkCombinations(c, a+" "+b, sets[a], sets[b])
			}
		}
	}
}

func checkCombinations(c *testClient, keys string, a, b modelSet) {
	inter, diff, union := modelSet{}, modelSet{}, maps.Clone(b)
	for member, score := range a {
		union[member] += score
		if other, found := b[member]; found {
			inter[member] = 2*score + 3*other
		} else {
			diff[member] = score
		}
	}
	for line, want := range map[string]string{
		"ZINTER 2 " + keys + " WEIGHTS 2 3 WITHSCORES": inter.String(),
		"ZUNION 2 " + keys + " WITHSCORES":             union.String(),
		"ZDIFF 2 " + keys + " WITHSCORES":              diff.String(),
		"ZINTERCARD 2 " + keys + " LIMIT 3":            ":" + strconv.Itoa(min(len(inter), 3)),
		"ZINTERCARD 2 " + keys + " LIMIT 5000":         ":" + strconv.Itoa(min(len(inter), 5000)),
	} {
		if got := c.do(line); got != want {
			c.t.Errorf("%s: %.200s, want %.200s", line, got, want)
		}
	}
}

func TestIntersectionFindsMembersBeyondALoweredLimit(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	long := strings.Repeat("m", 5000)
	c.want("SADD few "+long, ":1")
	c.want("SADD many a b c "+long, ":4")
	c.want("CONFIG SET max-value-bytes 4096", "+OK")
	c.want("SINTERCARD 2 few many", ":1")
}

// TestIntersectionIsValidatedAgainstASetThatItHasNotRead: the first run needs no member of the large set, since the other one is empty.
func TestIntersectionIsValidatedAgainstASetThatItHasNotRead(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	c.want("SADD {a}large"+numbers("%d", 1000), ":1000")
	c.want("SET {a}result old", "+OK")
	node.setHold(func(req op.Request) bool {
		if _, commits := req.Op.(txnop.Txn); commits {
			node.Do(op.Request{Op: op.Set{Key: []byte("{a}large"), Value: []byte("text")}})
		}
		return false
	})
	c.wantPrefix("SINTERSTORE {a}result {a}none {a}large", "-WRONGTYPE")
	c.want("GET {a}result", "old")
}

// TestCombinationsHoldOnlyTheirResult: the inputs of each command are several times larger than all memory for clients.
func TestCombinationsHoldOnlyTheirResult(t *testing.T) {
	t.Parallel()
	const days, players = 7, 6000
	node := newTestNode(t)
	writer := connect(t, node)
	name := strings.Repeat("p", 100) + "%d"
	var sorted, plain string
	for day := range days {
		writer.want(fmt.Sprint("ZADD z", day, numbers("1 "+name, players)), fmt.Sprint(":", players))
		writer.want(fmt.Sprint("SADD s", day, numbers(name, players)), fmt.Sprint(":", players))
		sorted += fmt.Sprint(" z", day)
		plain += fmt.Sprint(" s", day)
	}
	_, address := startServer(t, ServerConfig{Node: node, Memory: budget.New(8 << 20), CommandTimeout: time.Minute})
	c := dial(t, address)
	all := fmt.Sprint(":", players)
	for _, test := range []struct{ line, want string }{
		{"ZUNIONSTORE week 7" + sorted, all},
		{"ZCOUNT week 7 7", all},
		{"ZINTERSTORE week 7" + sorted, all},
		{"ZINTERCARD 7" + sorted, all},
		{"ZDIFFSTORE week 7" + sorted, ":0"},
		{"ZDIFF 7" + sorted, "[]"},
		{"SUNIONSTORE week" + plain + plain, all},
		{"SINTERSTORE week" + plain + plain, all},
		{"SDIFF" + plain + plain, "[]"},
	} {
		c.want(test.line, test.want)
	}
	for _, line := range []string{"ZUNION 7" + sorted, "ZINTER 7" + sorted, "SUNION" + plain + plain, "SINTER" + plain + plain} {
		if got := c.do(line); len(strings.Fields(got)) != players {
			t.Errorf("%s: %.200s, want %d members", line, got, players)
		}
	}
}
