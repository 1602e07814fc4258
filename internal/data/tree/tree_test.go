package tree

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// memory keeps pages for tests. Tests of leaks count them.
type memory map[uint64][]byte

func (m memory) Page(n uint64) []byte       { return m[n] }
func (m memory) SetPage(n uint64, p []byte) { m[n] = slices.Clone(p) }
func (m memory) RemovePage(n uint64)        { delete(m, n) }

// TestTreeIsASortedMap compares trees of tiny and of common pages with a sorted map.
func TestTreeIsASortedMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, want := memory{}, map[string]string{}
		tree := New(m)
		tree.size = rapid.Uint8Range(6, 9).Draw(t, "size")
		keyOf := rapid.SampledFrom([]func(int) string{longKey, similarKey}).Draw(t, "keys")
		key := rapid.Custom(func(t *rapid.T) string {
			return keyOf(rapid.IntRange(0, 400).Draw(t, "key"))
		})
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				first := rapid.IntRange(0, 400).Draw(t, "first")
				for i := range rapid.IntRange(1, 30).Draw(t, "number") { // in a row, as lists grow
					k, v := keyOf(first+i), strings.Repeat("v", rapid.IntRange(0, 40).Draw(t, "value"))
					old, replaced := tree.Put([]byte(k), []byte(v))
					if before, ok := want[k]; ok != replaced || before != string(old) {
						t.Fatalf("put %q: old %q, %v; want %q, %v", k, old, replaced, before, ok)
					}
					want[k] = v
				}
			},
			"delete": func(t *rapid.T) {
				k := key.Draw(t, "key")
				old, existed := tree.Delete([]byte(k))
				if before, ok := want[k]; ok != existed || before != string(old) {
					t.Fatalf("delete %q: old %q, %v; want %q, %v", k, old, existed, before, ok)
				}
				delete(want, k)
			},
			"apply": func(t *rapid.T) {
				next := map[string]Change{}
				first := rapid.IntRange(0, 400).Draw(t, "first")
				for i := range rapid.IntRange(0, 60).Draw(t, "number") {
					k, v := keyOf(first+i), strings.Repeat("w", rapid.IntRange(0, 40).Draw(t, "value"))
					next[k] = Change{Key: []byte(k), Value: []byte(v), Remove: rapid.Bool().Draw(t, "remove")}
				}
				var changes []Change
				for _, k := range slices.Sorted(maps.Keys(next)) {
					changes = append(changes, next[k])
					if want[k] = string(next[k].Value); next[k].Remove {
						delete(want, k)
					}
				}
				tree.Apply(changes)
			},
			"cut": func(t *rapid.T) {
				from := rapid.IntRange(0, len(want)).Draw(t, "from")
				to := rapid.IntRange(from, len(want)+1).Draw(t, "to")
				tree.Cut(from, to)
				for _, k := range slices.Sorted(maps.Keys(want))[from:min(to, len(want))] {
					delete(want, k)
				}
			},
			"update": func(t *rapid.T) {
				k, store := key.Draw(t, "key"), rapid.Bool().Draw(t, "store")
				tree.Update([]byte(k), func(old []byte, found bool) ([]byte, bool) {
					if before, ok := want[k]; ok != found || before != string(old) {
						t.Fatalf("update %q: old %q, %v; want %q, %v", k, old, found, before, ok)
					}
					return []byte("updated"), store
				})
				if store {
					want[k] = "updated"
				}
			},
			"rebuild inner pages": func(*rapid.T) { tree.RebuildInnerPages() },
			"shorten inner pages": func(*rapid.T) { tree.ShortenInnerPages() },
			"make dense":          func(*rapid.T) { tree.MakeDense() },
			"skip unchanged":      func(*rapid.T) { tree.SkipUnchanged() },
			"reopen":              func(t *rapid.T) { tree.Reopen(tree.AppendTo(nil), m) },
			"": func(t *rapid.T) {
				keys := slices.Sorted(maps.Keys(want))
				if tree.Len() != len(want) {
					t.Fatalf("%d pairs; want %d", tree.Len(), len(want))
				}
				if first := string(tree.First()); first != strings.Join(keys[:min(len(keys), 1)], "") {
					t.Fatalf("the first key is %q; want that of %q", first, keys)
				}
				k := key.Draw(t, "key")
				value, found := tree.Get([]byte(k))
				rank, same := tree.Rank([]byte(k))
				wantRank, ok := slices.BinarySearch(keys, k)
				if string(value) != want[k] || found != ok || same != ok || rank != wantRank {
					t.Fatalf("%q: %q, %v, rank %d, %v; want %q, %v, rank %d", k, value, found, rank, same, want[k], ok, wantRank)
				}
				for first := range tree.From([]byte(k)) {
					if rank == len(keys) || string(first) != keys[rank] {
						t.Fatalf("pair %d is %q; want %q", rank, first, keys)
					}
					rank++
				}
				if rank != len(keys) {
					t.Fatalf("the pairs from %q on end with %d; want %d", k, rank, len(keys))
				}
				from := rapid.IntRange(0, len(keys)).Draw(t, "from")
				to := rapid.IntRange(from, len(keys)).Draw(t, "to")
				check(t, tree, keys[from:to], want, from, to)
				checkPages(t, tree, m)
			},
		})
	})
}

// longKey returns a key that is now and then longer than a page.
func longKey(i int) string { return fmt.Sprint(i) + strings.Repeat("k", max(0, i%16-14)*600) }

// similarKey returns a key like those of streams. A few are shorter or longer.
func similarKey(i int) string {
	key := string([]byte{'s', 0, 0, byte(i / 100), 7, 7, byte(250 + i/5%20), 0, 0, 0, byte(i % 5)})
	if i%37 == 0 {
		return key[:i%len(key)]
	}
	return key + strings.Repeat("k", max(0, i%29-27)*120)
}

func check(t *rapid.T, tree *Tree, keys []string, want map[string]string, from, to int) {
	i := 0
	for k, v := range tree.Range(from, to) {
		if i == len(keys) || string(k) != keys[i] || string(v) != want[keys[i]] {
			t.Fatalf("pair %d is %q: %q; want %q", from+i, k, v, keys)
		}
		i++
	}
	if i != len(keys) {
		t.Fatalf("%d pairs from %d to %d", i, from, to)
	}
	for k := range tree.Backward(from, to) {
		if i--; i < 0 || string(k) != keys[i] {
			t.Fatalf("backward, pair %d is %q; want %q", from+i, k, keys)
		}
	}
	if i != 0 {
		t.Fatalf("%d pairs are missing backward", i)
	}
	for _, backward := range []bool{false, true} {
		values := slices.Collect(tree.Values(from, to, backward))
		if backward {
			slices.Reverse(values)
		}
		if !slices.EqualFunc(values, keys, func(v []byte, k string) bool { return string(v) == want[k] }) {
			t.Fatalf("backward %v: the values are %q; want those of %q", backward, values, keys)
		}
	}
}

// checkPages checks that the tree names each page once, that there are no others, and that pages are neither empty nor,
// if they have several pairs, too large.
func checkPages(t *rapid.T, tree *Tree, m memory) {
	seen := map[uint64]bool{}
	var look func(p page, level int)
	look = func(p page, level int) {
		if p.packed() && (!tree.dense || level > 0 || len(p) > tree.leafBound() || p.count(0) == 0) {
			t.Fatalf("a packed page at level %d, dense %v: %q", level, tree.dense, p)
		}
		if len(p) > tree.bound() && p.cut(-1, min(level, 1)+1) > 0 {
			t.Fatalf("a page of %d bytes; the bound is %d", len(p), tree.bound())
		}
		for r := range p.pairs() {
			if level == 0 {
				continue
			}
			c := readChild(r)
			if seen[c.number] || len(m[c.number]) == 0 || page(m[c.number]).count(level-1) != c.count {
				t.Fatalf("page %d is named twice, empty, or has another number of pairs than %d", c.number, c.count)
			}
			seen[c.number] = true
			look(m[c.number], level-1)
		}
	}
	look(tree.root, tree.levels)
	if len(seen) != len(m) {
		t.Fatalf("%d pages are kept; the tree names %d", len(m), len(seen))
	}
}

// TestGrowthAtOneEndFillsPages tells that lists and streams take little more memory than their elements.
func TestGrowthAtOneEndFillsPages(t *testing.T) {
	for name, key := range map[string]func(i int) []byte{
		"end":       func(i int) []byte { return fmt.Appendf(nil, "%06d", i) },
		"beginning": func(i int) []byte { return fmt.Appendf(nil, "%06d", 999_999-i) },
	} {
		m := memory{}
		tree, size := New(m), 0
		for i := range 10_000 {
			tree.Put(key(i), bytes.Repeat([]byte("v"), 40))
			size += 48
		}
		taken := 0
		for _, p := range m {
			taken += len(p)
		}
		if taken > size*11/10 {
			t.Errorf("%s: pages have %d bytes for pairs of %d", name, taken, size)
		}
	}
}

// FuzzOpen reads damaged trees: whatever they have, they are read and changed without a panic, and without an endless loop.
func FuzzOpen(f *testing.F) {
	m := memory{}
	tree := New(m)
	tree.size = 6
	for i := range 40 {
		tree.Put(fmt.Append(nil, i), []byte("value"))
	}
	f.Add(tree.AppendTo(nil), m[1], []byte("7"))
	tree = New(m)
	tree.size, tree.dense = 6, true
	for i := range 20 {
		tree.Put([]byte(similarKey(i+1)), []byte("v"))
	}
	f.Add(tree.AppendTo(nil), m[1], []byte(similarKey(3)))
	f.Fuzz(func(_ *testing.T, root, below, key []byte) {
		tree := Open(root, memory{1: below, 2: below})
		tree.Get(key)
		tree.Rank(key)
		n := 0
		for range tree.Range(0, 1000) {
			n++
		}
		tree.First()
		tree.Each(0, 1000, true, func(_, _ []byte) {})
		tree.Put(key, key)
		tree.Apply([]Change{{Key: key, Remove: true}, {Key: append(key[:len(key):len(key)], 1), Value: key}})
		tree.Delete(key)
		tree.Cut(1, 1000)
	})
}

func TestWalksEndAtACycle(t *testing.T) {
	cycle := appendChild(appendChild(nil, nil, 1, 0), []byte("m"), 1, 0)
	tree := New(memory{1: cycle})
	tree.root = appendChild(nil, nil, 1, 10)
	tree.levels = 10
	pairs := 0
	count := func(_, _ []byte) { pairs++ }
	tree.Each(-1, 10, false, count)
	tree.Each(-1, 10, true, count)
	for range tree.From(nil) {
		pairs++
	}
	size := 0
	tree.EachPage(func(_ uint64, p []byte) { size += len(p) })
	if pairs != 0 || size != len(cycle) {
		t.Errorf("got %d pairs and %d bytes of pages, want 0 and %d", pairs, size, len(cycle))
	}
}
