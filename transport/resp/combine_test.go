package resp

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/op"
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
	inter, diff := modelSet{}, modelSet{}
	for member, score := range a {
		if other, found := b[member]; found {
			inter[member] = 2*score + 3*other
		} else {
			diff[member] = score
		}
	}
	for line, want := range map[string]string{
		"ZINTER 2 " + keys + " WEIGHTS 2 3 WITHSCORES": inter.String(),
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
		if _, commits := req.Op.(op.Txn); commits {
			node.Do(op.Request{Op: op.Set{Key: []byte("{a}large"), Value: []byte("text")}})
		}
		return false
	})
	c.wantPrefix("SINTERSTORE {a}result {a}none {a}large", "-WRONGTYPE")
	c.want("GET {a}result", "old")
}
