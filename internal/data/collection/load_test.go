package collection

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// countedPages counts how often a page is written.
type countedPages struct {
	memory
	writes int
}

func (p *countedPages) SetPage(n uint64, page []byte) {
	p.writes++
	p.memory.SetPage(n, page)
}

// layoutTrial is a collection whose commands run as in the executor, or as at a replica.
type layoutTrial struct {
	anyLayout bool
	pages     countedPages
	root      []byte
}

func newLayoutTrial(anyLayout bool) *layoutTrial {
	return &layoutTrial{anyLayout: anyLayout, pages: countedPages{memory: memory{}}}
}

func (l *layoutTrial) do(name string, args [][]byte) string {
	c := &Call{Tree: tree.Open(l.root, &l.pages), Now: 1000, LikeRedis: true, DensePages: true, Compact: true, AnyLayout: l.anyLayout}
	a, _ := Find([]byte(name)).Do(c, args)
	answer := fmt.Sprintf("%v %d %s", a.Err, a.Number, a.List)
	l.root = c.AppendTo(nil)
	return answer
}

// argumentsOf returns the words that format makes of each number from first to end.
func argumentsOf(first, end int, format func(i int) string) (args [][]byte) {
	for i := first; i < end; i++ {
		args = append(args, bytes.Fields([]byte(format(i)))...)
	}
	return args
}

func TestALoadStoresWhatSingleAdditionsDo(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		add, read string
		format    func(i int) string
	}{
		{"sadd", "smembers", func(i int) string { return fmt.Sprint("m", i%2500) }},
		{"zadd", "zrange 0 -1 withscores", func(i int) string { return fmt.Sprint(i%7-3, " m", i%2500) }},
		{"zadd", "zscan 0 5000", func(i int) string { return fmt.Sprint(i%7-3, " m", i%2500) }},
	} {
		args := argumentsOf(0, 3000, test.format)
		read := bytes.Fields([]byte(test.read))
		var answers [2]string
		for i, trial := range []*layoutTrial{newLayoutTrial(false), newLayoutTrial(true)} {
			answers[i] = trial.do(test.add, args) + trial.do(string(read[0]), read[1:])
		}
		if answers[0] != answers[1] {
			t.Errorf("%s, %s: %.200s, want %.200s", test.add, test.read, answers[1], answers[0])
		}
	}
}

// A bulk takes several allocations for each member, and keeps them until its end.
func TestALoadTakesLittleMemory(t *testing.T) {
	const members = 20_000
	args := argumentsOf(0, members, func(i int) string { return fmt.Sprint(i, " m", i) })
	allocations := testing.AllocsPerRun(1, func() { newLayoutTrial(true).do("zadd", args) })
	if allocations > members/4 {
		t.Errorf("%v allocations for %d members", allocations, members)
	}
}

func TestFieldsWithDeadlinesAreWrittenInBulk(t *testing.T) {
	t.Parallel()
	const part = 2000
	single, bulk := newLayoutTrial(false), newLayoutTrial(true)
	both := func(name string, args [][]byte) {
		if got, want := bulk.do(name, args), single.do(name, args); got != want {
			t.Errorf("%s: %.200s, want %.200s", name, got, want)
		}
	}
	for _, first := range []int{0, part / 2, part} { // the parts overlap, and some deadlines have passed
		both("hset", argumentsOf(first, first+part, func(i int) string { return fmt.Sprint("f", i, " ", first) }))
		both("hash|end", argumentsOf(first, first+part-100, func(i int) string { return fmt.Sprint(990+i%500, " f", i) }))
		both("hlen", nil)
	}
	both("hdel", argumentsOf(0, part/2, func(i int) string { return fmt.Sprint("f", 3*i) }))
	for _, read := range []string{"hlen", "hgetall", "hash|ends"} {
		both(read, nil)
	}
	if bulk.pages.writes > single.pages.writes/10 {
		t.Errorf("%d writes of pages, and %d for one field after the other", bulk.pages.writes, single.pages.writes)
	}
}
