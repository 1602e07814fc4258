package collection

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/data/tree"
)

func mustDo(t *testing.T, c *tree.Tree, seed uint64, name string, args ...string) Answer {
	t.Helper()
	encoded := make([][]byte, len(args))
	for i, arg := range args {
		encoded[i] = []byte(arg)
	}
	answer, _ := Find([]byte(name)).Do(&Call{Tree: c, Seed: seed}, encoded)
	if answer.Err != nil {
		t.Fatalf("%s %q: %v", name, args, answer.Err)
	}
	return answer
}

// TestAScanFindsWhatStaysThere has others add and remove members between the pages of a scan.
func TestAScanFindsWhatStaysThere(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		c := tree.New(memory{})
		for i := range 200 {
			mustDo(t, c, 1, "sadd", fmt.Sprint("stays", i))
		}
		found := map[string]bool{}
		for cursor, more := "0", true; more; more = cursor != "0" {
			page := mustDo(t, c, 1, "sscan", cursor, fmt.Sprint(rapid.IntRange(1, 40).Draw(r, "count")))
			for _, member := range page.List {
				found[string(member)] = true
			}
			cursor = strconv.FormatInt(page.Number, 10)
			for range rapid.IntRange(0, 20).Draw(r, "changes") {
				member := fmt.Sprint("goes", rapid.IntRange(0, 60).Draw(r, "member"))
				mustDo(t, c, 1, rapid.SampledFrom([]string{"sadd", "srem"}).Draw(r, "change"), member)
			}
		}
		for i := range 200 {
			if !found[fmt.Sprint("stays", i)] {
				r.Fatalf("member %d was not found", i)
			}
		}
	})
}

// TestChoicesAreRandomAndFair draws members, many or a few, the same ones or different ones.
func TestChoicesAreRandomAndFair(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	for i := range 10 {
		mustDo(t, c, 1, "zadd", "1", fmt.Sprint(i))
	}
	drawn := map[string]int{}
	for seed := range uint64(2000) {
		list := mustDo(t, c, seed, "zrandmember", "3").List
		for _, member := range list {
			drawn[string(member)]++
		}
		if slices.SortFunc(list, bytes.Compare); len(slices.CompactFunc(list, bytes.Equal)) != 3 {
			t.Fatalf("seed %d: %q are not three members", seed, list)
		}
	}
	for member, n := range drawn {
		if n < 450 || n > 750 {
			t.Errorf("%s was drawn %d times of 2,000, want about 600", member, n)
		}
	}
	if len(drawn) != 10 {
		t.Errorf("%d members were drawn, want 10", len(drawn))
	}
	for count, want := range map[string]int{"-30": 30, "30": 10, "0": 0} {
		if got := len(mustDo(t, c, 7, "zrandmember", count).List); got != want {
			t.Errorf("count %s: %d members, want %d", count, got, want)
		}
	}
	if a := mustDo(t, c, 7, "zrandmember"); a.Shape != Value || !a.Found {
		t.Errorf("without a count: %+v", a)
	}
}

// TestALongAnswerIsRefused before it takes memory: a collection can have millions of elements.
func TestALongAnswerIsRefused(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ write, read []string }{
		{[]string{"hset", "a", "1", "b", "1"}, []string{"hgetall"}},
		{[]string{"hset", "a", "1", "b", "1", "c", "1", "d", "1"}, []string{"hvals"}},
		{[]string{"sadd", "a", "b", "c", "d"}, []string{"smembers"}},
		{[]string{"rpush", "a", "a", "a", "a"}, []string{"lrange", "0", "-1"}},
		{[]string{"rpush", "a", "a", "a", "a"}, []string{"lpos", "a", "count", "0"}},
		{[]string{"zadd", "1", "a", "2", "b"}, []string{"zrange", "0", "-1", "withscores"}},
	} {
		c := tree.New(memory{})
		mustDo(t, c, 1, test.write[0], test.write[1:]...)
		for most, want := range map[int]error{0: nil, 3: ErrLongAnswer, 4: nil} {
			args := [][]byte{}
			for _, arg := range test.read[1:] {
				args = append(args, []byte(arg))
			}
			answer, _ := Find([]byte(test.read[0])).Do(&Call{Tree: c, Most: most}, args)
			if answer.Err != want || want == nil && len(answer.List) != 4 {
				t.Errorf("%q with %d elements at most: %+v, want %v", test.read, most, answer, want)
			}
		}
	}
}
