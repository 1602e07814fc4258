package web

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

func get[Document any](b *board, path string, parameters ...string) (doc Document) {
	b.Helper()
	status, body := b.ask("GET", path, parameters...)
	if err := json.Unmarshal([]byte(body), &doc); status != 200 || err != nil {
		b.Fatalf("%s %.80q: %d %.200s", path, parameters, status, body)
	}
	return doc
}

func (t text) raw() string { return t.Text + string(t.Bytes) }

func (l keyList) names() (names []string) {
	for _, k := range l.Keys {
		names = append(names, k.raw())
	}
	return names
}

func (b *board) set(key, value string, opts ...client.WriteOption) {
	b.Helper()
	if _, err := b.c.Set(b.Context(), key, []byte(value), opts...); err != nil {
		b.Fatal(err)
	}
}

func (b *board) command(name, key string, args ...string) client.Answer {
	b.Helper()
	a, err := b.c.Command(b.Context(), name, key, args...)
	if err != nil {
		b.Fatal(err)
	}
	return a
}

func TestBoundedPartsOfAScanMergeIntoASortedPage(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.d.scans = 1
	var all, merged, before []string
	for i := range 2500 {
		all = append(all, fmt.Sprintf("%04d:name", i))
		b.set(all[i], "")
	}
	var part keyList
	matches, skipped := 0, 0
	for part.Scanned < 1 {
		part = get[keyList](b, "/keys/sorted", "from", all[700], "cursor", part.Next)
		if part.Matches > op.MaxKeys || len(part.Keys) > keysAtOnce || len(part.Prefixes) > maxPrefixes || !slices.IsSorted(part.names()) {
			t.Fatalf("a part has %d matches, %d prefixes and the keys %q", part.Matches, len(part.Prefixes), part.names())
		}
		merged, matches, skipped = append(merged, part.names()...), matches+part.Matches, skipped+part.Skipped
		for _, name := range part.Before {
			before = append(before, name.raw())
		}
	}
	slices.Sort(before)
	if got := before[len(before)-keysAtOnce:]; !slices.Equal(got, all[600:700]) {
		t.Errorf("the page before has %q", got)
	}
	slices.Sort(merged)
	if !slices.Equal(merged[:keysAtOnce], all[700:800]) || matches != len(all) || skipped != 700 {
		t.Errorf("%d matches, %d skipped, keys %q; want 2500, 700 and the next hundred", matches, skipped, merged[:keysAtOnce])
	}
}

func TestKeysAreSearchedInTheirDatabase(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for _, key := range []string{"user:2:cart", "user:1:cart", "user:1:name", "\xff", op.EmptyKey} {
		b.set(key, "")
	}
	b.set("@db3:s", "12345", client.WithTTL(time.Hour))
	b.command("hset", "@db3:h", "a", "1", "b", "2")
	for _, c := range []struct{ search, want []string }{
		{nil, []string{"", "user:1:cart", "user:1:name", "user:2:cart", "\xff"}},
		{[]string{"prefix", "user:", "contains", "cart"}, []string{"user:1:cart", "user:2:cart"}},
		{[]string{"prefix", "@db3:"}, nil},
	} {
		if got := get[keyList](b, "/keys/sorted", c.search...).names(); !slices.Equal(got, c.want) {
			t.Errorf("%q finds %q; want %q", c.search, got, c.want)
		}
	}
	if got := get[keyList](b, "/keys/sorted", "prefix", "user:").Prefixes; !reflect.DeepEqual(got, []prefixLine{{text{Text: "user:1:"}, 2}, {text{Text: "user:2:"}, 1}}) {
		t.Errorf("prefixes: %v", got)
	}
	got := get[keyList](b, "/keys/sorted", "db", "3").Keys
	if want := []keyLine{{text{Text: "h"}, "hash", 2, 0}, {text{Text: "s"}, "string", 5, max(1, got[1].TTL)}}; !reflect.DeepEqual(got, want) {
		t.Errorf("database 3 has %v; want %v", got, want)
	}
}
