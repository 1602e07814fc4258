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

// TestStreamsKeepTheirPromises does commands on a stream with two groups, at times that also go back, as after a failover. Ids
// never go back. Each entry that a group has handed on stays at one consumer until somebody acknowledges it. What is
// acknowledged, deleted or destroyed leaves nothing behind.
func TestStreamsKeepTheirPromises(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := tree.New(memory{})
		now := int64(1000)
		do := func(name string, args ...string) Answer {
			encoded := make([][]byte, len(args))
			for i, arg := range args {
				encoded[i] = []byte(arg)
			}
			a, _ := Find([]byte(name)).Do(&Call{Tree: c, Key: []byte("k"), Now: now}, encoded)
			if a.Err != nil {
				t.Fatalf("%s %q: %v", name, args, a.Err)
			}
			return a
		}
		var newest entryID
		standing := map[string]bool{}            // entries of the stream
		owners := map[string]map[string]string{} // by group, and then by entry: the consumer
		handedOn := map[string]map[string]bool{} // by group: what any consumer has got
		groups, consumers := []string{"g", "h"}, []string{"a", "b", "c"}
		for _, g := range groups {
			do("xgroup|create", g, "0", "mkstream")
			owners[g], handedOn[g] = map[string]string{}, map[string]bool{}
		}
		group, consumer := rapid.SampledFrom(groups), rapid.SampledFrom(consumers)
		some := func(t *rapid.T, of map[string]bool) []string {
			ids := []string{newest.string()}
			for id := range of {
				ids = append(ids, id)
			}
			slices.Sort(ids)
			return rapid.SliceOfNDistinct(rapid.SampledFrom(ids), 1, 3, rapid.ID).Draw(t, "ids")
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				now += rapid.Int64Range(-20, 20).Draw(t, "ms")
				for range rapid.IntRange(1, 30).Draw(t, "number") {
					a := do("xadd", "*", "field", "value")
					id, err := parseID(a.Value, 0)
					if err != nil || id.compare(newest) <= 0 {
						t.Fatalf("id %s after %s", a.Value, newest.text())
					}
					newest = id
					standing[string(a.Value)] = true
				}
			},
			"delete": func(t *rapid.T) {
				ids := some(t, standing)
				do("xdel", ids...)
				for _, id := range ids {
					delete(standing, id)
				}
			},
			"read": func(t *rapid.T) {
				g, x := group.Draw(t, "group"), consumer.Draw(t, "consumer")
				for _, id := range entriesOf(do("xreadgroup", g, x, ">", strconv.Itoa(rapid.IntRange(1, 20).Draw(t, "count")))) {
					if handedOn[g][id] || !standing[id] {
						t.Fatalf("group %s got %s again, or after it was deleted", g, id)
					}
					handedOn[g][id], owners[g][id] = true, x
				}
			},
			"acknowledge": func(t *rapid.T) {
				g := group.Draw(t, "group")
				ids := some(t, handedOn[g])
				want := 0
				for _, id := range ids {
					if owners[g][id] != "" {
						want++
					}
					delete(owners[g], id)
				}
				if a := do("xack", append([]string{g}, ids...)...); a.Number != int64(want) {
					t.Fatalf("%d of %q acknowledged, want %d", a.Number, ids, want)
				}
			},
			"claim": func(t *rapid.T) {
				g, x := group.Draw(t, "group"), consumer.Draw(t, "consumer")
				ids := some(t, handedOn[g])
				do("xclaim", append([]string{g, x, "0"}, ids...)...)
				for _, id := range ids {
					switch {
					case !standing[id]:
						delete(owners[g], id)
					case owners[g][id] != "":
						owners[g][id] = x
					}
				}
			},
			"claim all": func(t *rapid.T) {
				g, x := group.Draw(t, "group"), consumer.Draw(t, "consumer")
				do("xautoclaim", g, x, "0", "-", "count", "10000")
				for id := range owners[g] {
					if owners[g][id] = x; !standing[id] {
						delete(owners[g], id)
					}
				}
			},
			"remove a consumer": func(t *rapid.T) {
				g, x := group.Draw(t, "group"), consumer.Draw(t, "consumer")
				do("xgroup|delconsumer", g, x)
				for id, owner := range owners[g] {
					if owner == x {
						delete(owners[g], id)
					}
				}
			},
			"": func(t *rapid.T) {
				want := 0
				for _, g := range groups {
					want += len(owners[g])
					for _, x := range consumers {
						for _, id := range entriesOf(do("xpending", g, "-", "+", "10000", x)) {
							if owners[g][id] != x {
								t.Fatalf("%s is pending at %s, want %q", id, x, owners[g][id])
							}
							want--
						}
					}
				}
				if n := do("xlen").Number; want != 0 || n != int64(len(standing)) {
					t.Fatalf("%d entries, want %d; %d more are pending than there should be", n, len(standing), -want)
				}
			},
		})
		for _, g := range groups {
			do("xgroup|destroy", g)
		}
		if left := c.Len() - 1; left != len(standing) {
			t.Fatalf("%d pairs are left for %d entries", left, len(standing))
		}
	})
}

func (id entryID) string() string { return string(id.text()) }

// entriesOf returns the ids in an answer, each of which is the first part of a list.
func entriesOf(a Answer) (ids []string) {
	if !a.Found {
		return nil
	}
	for _, rest, _ := NextPart(a.Value); len(rest) > 0; _, rest = renderParts(rest) {
		_, first, _ := NextPart(rest)
		id, _, _ := NextPart(first)
		ids = append(ids, string(id.Text))
	}
	return ids
}

func TestEntriesGetTheTime(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	for _, tc := range []struct {
		now  int64
		id   string
		want string
	}{
		{1000, "*", "1000-0"}, {1000, "*", "1000-1"}, {900, "*", "1000-2"}, {1001, "*", "1001-0"}, {1001, "1001-*", "1001-1"}, {5, "2000-7", "2000-7"}, {1500, "*", "2000-8"},
	} {
		a, _ := Find([]byte("xadd")).Do(&Call{Tree: c, Now: tc.now}, [][]byte{[]byte(tc.id), nil, nil})
		if string(a.Value) != tc.want {
			t.Errorf("%s at %d: %s, want %s", tc.id, tc.now, a.Value, tc.want)
		}
		mustDo(t, c, 1, "xdel", tc.want) // the stream remembers its last id
	}
}

// TestTrimmingRoughlyKeepsWholeBlocks has one of Redis's habits that programs see: a stream is at most a block too long.
func TestTrimmingRoughlyKeepsWholeBlocks(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	for i := range 1000 {
		mustDo(t, c, 1, "xadd", "maxlen", "~", "250", fmt.Sprint(i+1), "f", "v")
		if n := mustDo(t, c, 1, "xlen").Number; n > 349 || i >= 250 && n < 250 {
			t.Fatalf("%d entries after %d", n, i+1)
		}
	}
	if n := mustDo(t, c, 1, "xtrim", "maxlen", "~", "0", "limit", "200").Number; n != 200 {
		t.Errorf("%d entries trimmed, want 200", n)
	}
}

// TestAReaderGetsAnAnswerThatFits is for logs without WholeReplies. What was not answered is not handed on.
func TestAReaderGetsAnAnswerThatFits(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	mustDo(t, c, 1, "xgroup|create", "g", "0", "mkstream")
	large := string(bytes.Repeat([]byte("v"), answerSize/3))
	for i := range 10 {
		mustDo(t, c, 1, "xadd", fmt.Sprint(i+1), "f", large)
	}
	got := 0
	for {
		a := mustDo(t, c, 1, "xreadgroup", "g", "a", ">")
		ids := entriesOf(a)
		if len(a.Value) > 2*answerSize {
			t.Fatalf("an answer of %d bytes", len(a.Value))
		}
		if len(ids) == 0 {
			break
		}
		got += len(ids)
	}
	if got != 10 {
		t.Errorf("%d entries, want 10", got)
	}
	for _, args := range [][]string{{"xreadgroup", "g", "a", "0"}, {"xautoclaim", "g", "b", "0", "-"}, {"xclaim", "g", "c", "0", "1", "2", "3", "4", "5", "6", "7", "8"}, {"xread", "0"}} {
		if a := mustDo(t, c, 1, args[0], args[1:]...); len(a.Value) < answerSize || len(a.Value) > 2*answerSize {
			t.Errorf("%s: an answer of %d bytes", args[0], len(a.Value))
		}
	}
}

// TestCopiesTakeOnlyWhatStreamsHave sends pairs that no stream has written: they would break the answers to others.
func TestCopiesTakeOnlyWhatStreamsHave(t *testing.T) {
	t.Parallel()
	id := string(make([]byte, 16))
	var entry, endless nested
	entry.list(1)
	entry.name("f")
	endless.list(5)
	for _, tc := range []struct {
		key, value string
		ok         bool
	}{
		{"s" + id, string(entry), true}, {"s" + id, string(endless), false}, {"s" + id, "", false}, {"s" + id, string(entry) + "x", false},
		{"s", string(entry), false}, {"", "", false}, {"x", "", false}, {"a", "short", false}, {"g", string(make([]byte, groupSize)), true}, {"o" + id, "", false},
	} {
		args := [][]byte{[]byte(tc.key), []byte(tc.value)}
		if err := Find([]byte("stream|copy")).Check(args); (err == nil) != tc.ok {
			t.Errorf("%q %q: %v", tc.key, tc.value, err)
		}
	}
}
