package collection

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// TestSmallCollectionsKeepTheOrderOfArrival compares with a list. Beyond the bound, only the elements must be the same.
func TestSmallCollectionsKeepTheOrderOfArrival(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		add, remove, list, value string
		most                     int
	}{{"hset", "hdel", "hkeys", " v", smallHash}, {"sadd", "srem", "smembers", "", smallSet}} {
		pages, dice, now := memory{}, random(1), int64(1)
		var root []byte
		do := func(name, args string) []string {
			verb := Find([]byte(name))
			c := &Call{Tree: tree.Open(root, pages), Type: verb.Type, Now: now, LikeRedis: true, AnyLayout: true}
			answer, _ := verb.Do(c, bytes.Fields([]byte(args)))
			if root = c.AppendTo(nil); answer.Err != nil {
				t.Fatal(name, answer.Err)
			}
			return strings.Fields(string(bytes.Join(answer.List, []byte(" "))))
		}
		var want []string
		for i := range tt.most * 3 / 4 { // in one command
			want = append(want, fmt.Sprint("e", i))
		}
		do(tt.add, strings.Join(want, tt.value+" ")+tt.value)
		for small := true; len(want) < tt.most+10; {
			name := fmt.Sprint("e", dice.below(4*tt.most))
			without := slices.DeleteFunc(slices.Clone(want), func(e string) bool { return e == name })
			switch n := dice.below(6); {
			case n == 0:
				do(tt.remove, name)
				want = without
			case n == 1 && tt.value != "":
				do("hpexpire", "1 fields 1 "+name)
				want, now = without, now+1
			case n == 2 && tt.value != "":
				do("hexpire", "1000 fields 1 "+name)
			default:
				if do(tt.add, name+tt.value); len(without) == len(want) {
					want = append(want, name)
				}
			}
			got := do(tt.list, "")
			if small = small && len(want) <= tt.most; !small {
				slices.Sort(got)
				slices.Sort(want)
			}
			if ordered := len(tree.Open(root, pages).Note()) > 0; !slices.Equal(got, want) || ordered != small {
				t.Fatalf("%s: %s, want %s; has a note: %v, want %v", tt.list, got, want, ordered, small)
			}
		}
	}
}
