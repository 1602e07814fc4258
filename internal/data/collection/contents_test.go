package collection

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// TestPagesHaveAllElements of each type, once, in the order of the command that reads them all. Between two pages, others remove what
// the cursor names.
func TestPagesHaveAllElements(t *testing.T) {
	t.Parallel()
	for kind, test := range map[Type]struct{ add, all, remove string }{
		Hash:   {"hset f%d v%d", "hgetall", "hdel %s"},
		Set:    {"sadd m%d %d", "smembers", "srem %s"},
		Sorted: {"zadd %d m%d", "zrange 0 -1 withscores", "zrem %s"},
		List:   {"rpush e%d %d", "lrange 0 -1", "lpop"},
		Stream: {"xadd %d-1 f %d", "xrange - +", "xdel %s"},
	} {
		c := &Call{Tree: tree.New(memory{}), Type: kind, Now: 1}
		do := func(line string) Answer {
			words := strings.Fields(line)
			rest := make([][]byte, len(words)-1)
			for i, word := range words[1:] {
				rest[i] = []byte(word)
			}
			a, _ := Find([]byte(words[0])).Do(c, rest)
			c.Answer = Answer{}
			if a.Err != nil {
				t.Fatalf("%s %s: %v", kind, words, a.Err)
			}
			return a
		}
		for i := 1; i <= 100; i++ {
			do(fmt.Sprintf(test.add, i, i))
		}
		if kind == Hash { // it is no element
			do("hpexpire 10 fields 1 f7")
			c.Now = 20
		}
		want := words(do(test.all), nil)
		var got []string
		for cursor, pages := "", 1; ; pages++ {
			a, _ := Find([]byte("any|page")).Do(c, [][]byte{[]byte(cursor), []byte("30")})
			c.Answer = Answer{}
			_, next, _ := Contents(a.Value)
			page := words(a, next)
			got = append(got, page[1:]...)
			if page[0] != kind.String() || pages > 10 {
				t.Fatalf("%s: page %d: %q", kind, pages, page)
			}
			if next == nil {
				break
			}
			cursor = string(next)
			if kind == List {
				do(test.remove)
			} else {
				last := page[len(page)-map[Type]int{Hash: 2, Set: 1, Sorted: 2, Stream: 3}[kind]]
				do(fmt.Sprintf(test.remove, last))
			}
		}
		if len(want) < 99 || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %q\nwant %q", kind, got, want)
		}
	}
}

// words returns the texts of an answer, without the cursor of a page.
func words(a Answer, next []byte) (all []string) {
	for _, e := range a.List {
		all = append(all, string(e))
	}
	for p, rest, ok := NextPart(a.Value); ok; p, rest, ok = NextPart(rest) {
		if p.Kind == PartText && (next == nil || string(p.Text) != string(next)) {
			all = append(all, string(p.Text))
		}
	}
	return all
}
