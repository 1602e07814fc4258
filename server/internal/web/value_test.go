package web

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

func (b *board) expect(want int, request, body string, parameters ...string) {
	b.Helper()
	method, path, _ := strings.Cut(request, " ")
	if status, answer := b.send(method, path, body, parameters...); status != want {
		b.Errorf("%s %q: %d %.200s; want %d", request, parameters, status, answer, want)
	}
}

// cells returns the body for a new element.
func cells(words string) string {
	var e element
	for word := range strings.FieldsSeq(words) {
		e = append(e, []byte(word))
	}
	body, _ := json.Marshal(e) // bytes can always be encoded
	return string(body)
}

// wantElements compares the first page of the key k, without the IDs of a stream.
func (b *board) wantElements(want string) value {
	b.Helper()
	v := get[value](b, "/value", "key", "k")
	var words []string
	for _, e := range v.Elements {
		for i, cell := range e.Cells {
			if i > 0 || v.Type != "stream" {
				words = append(words, cell.raw())
			}
		}
	}
	if got := strings.Join(words, " "); got != want {
		b.Fatalf("the elements are %q; want %q", got, want)
	}
	return v
}

// place returns the parameters that name an element of the key k, and its whole last cell.
func (v value) place(i int) []string {
	e := v.Elements[i]
	return []string{"key", "k", "type", v.Type, "digest", e.Digest, "length", fmt.Sprint(e.Cells[len(e.Cells)-1].Size)}
}

func TestEveryCollectionIsCreatedEditedAndDeleted(t *testing.T) {
	t.Parallel()
	for kind, c := range map[string]struct{ first, created, second, edited, removed string }{
		"hash":   {"a \xff", "a \xff", "\xfe 2", "a 7 \xfe 2", "a 7"},
		"list":   {"a", "0 a", "\xff", "0 7 1 \xff", "0 7"},
		"set":    {"\xff", "\xff", "b", "7 b", "7"},
		"zset":   {"a 0.1", "a 0.1", "b inf", "a 7 b inf", "a 7"},
		"stream": {"a 1 b 2", "a 1 b 2", "c 3", "c 3 a 1 b 2", "c 3"},
	} {
		t.Run(kind, func(t *testing.T) {
			b, key := newBoard(t), []string{"key", "k", "type", kind}
			b.expect(409, "POST /element", cells(c.first), key...)
			b.expect(200, "POST /value", cells(c.first), key...)
			b.expect(409, "POST /value", cells(c.second), key...)
			b.do("PUT", "/ttl", "key", "k", "ttl_ms", "3600000")
			shown := b.wantElements(c.created)
			b.expect(200, "POST /element", cells(c.second), key...) // it must not disturb the edit
			if kind == "stream" {
				b.expect(400, "PUT /element", "7", shown.place(0)...)
			} else {
				b.expect(200, "PUT /element", "7", shown.place(0)...)
				b.expect(409, "PUT /element", "8", shown.place(0)...)
				b.expect(409, "DELETE /element", "", shown.place(0)...)
			}
			if kind != "stream" && kind != "list" {
				b.expect(409, "POST /element", cells(c.second), key...)
			}
			b.do("DELETE", "/element", b.wantElements(c.edited).place(1)...)
			last := b.wantElements(c.removed)
			if last.TTL == 0 || last.Size != 1 {
				t.Errorf("TTL %d, size %d; want the TTL kept, and 1", last.TTL, last.Size)
			}
			b.do("DELETE", "/value", "key", "k", "version", last.Version)
			b.expect(404, "GET /value", "", key...)
		})
	}
}

func TestPagesHaveEachElementOnce(t *testing.T) {
	t.Parallel()
	const size = 12 * elementsAtOnce
	b := newBoard(t)
	for i := range size {
		n := fmt.Sprint(i)
		b.command("hset", "hash", n, n)
		b.command("rpush", "list", n)
		b.command("sadd", "set", n)
		b.command("zadd", "zset", n, n)
		b.command("xadd", "stream", n+"-1", "n", n)
	}
	for key, name := range map[string]string{"hash": "77", "list": "77", "set": "77", "zset": "77", "stream": "77-1"} {
		seen, v := map[string]bool{}, value{}
		for range size / elementsAtOnce {
			v = get[value](b, "/value", "key", key, "from", v.Next)
			for _, e := range v.Elements {
				seen[e.Digest] = true
			}
		}
		if len(seen) != size || v.Next != "" || len(v.Elements) != elementsAtOnce {
			t.Errorf("%s: %d elements, %d on the last page, and then %q", key, len(seen), len(v.Elements), v.Next)
		}
		if found := get[value](b, "/value", "key", key, "find", name).Elements; len(found) == 0 || found[0].Cells[0].Text != name {
			t.Errorf("%s: the search for %s finds %v", key, name, found)
		}
	}
}

func TestEditingAPageOfAStringKeepsAllElse(t *testing.T) {
	t.Parallel()
	b, whole := newBoard(t), strings.Repeat("€", shownBytes)
	b.set("k", whole, client.Protected(), client.WithTTL(time.Hour))
	first := get[value](b, "/value", "key", "k")
	second := get[value](b, "/value", "key", "k", "offset", fmt.Sprint(len(first.Text)))
	if first.Text == "" || second.Text == "" {
		t.Fatal("a page ends within a character")
	}
	place := []string{"key", "k", "digest", second.Digest, "offset", fmt.Sprint(len(first.Text)), "length", fmt.Sprint(len(second.Text))}
	b.do("PUT", "/ttl", "key", "k", "ttl_ms", "7200000") // changes only the version
	b.expect(200, "PUT /value", "\xff", place...)
	b.expect(409, "PUT /value", "late", place...)
	b.expect(409, "PUT /value", "late", place[:4]...)
	got, err := direct.Of(b.c).Ask(t.Context(), op.Get{Key: []byte("k"), Inspect: true}, client.Fresh)
	if want := first.Text + "\xff" + whole[len(first.Text+second.Text):]; err != nil || string(got.Value) != want || got.TTL == 0 || got.Number != op.InspectedProtected {
		t.Errorf("%d bytes, TTL %d, protection %d, %v; want %d bytes, a TTL and protection", len(got.Value), got.TTL, got.Number, err, len(want))
	}
}

func TestLargeElementsComeInExcerpts(t *testing.T) {
	t.Parallel()
	b, large := newBoard(t), strings.Repeat("v", 900_000)+"end"
	for range 20 { // more than one answer holds
		b.command("rpush", "k", large)
	}
	v := get[value](b, "/value", "key", "k")
	if cell := v.Elements[3].Cells[1]; len(cell.Text) != previewBytes || cell.Size != len(large) || v.Next == "" {
		t.Errorf("%d of %d bytes, next page %q", len(cell.Text), cell.Size, v.Next)
	}
	end := append(v.place(3), "cell", "1", "offset", "900000", "length", "3")
	if got := get[excerpt](b, "/element", end...); got.Text != "end" {
		t.Errorf("the last page is %.20q", got.Text)
	}
	b.expect(200, "PUT /element", "END", end...)
	b.do("DELETE", "/element", v.place(4)...) // not an equal element before it
	if got := b.command("lindex", "k", "3").Value.Bytes; string(got) != large[:900_000]+"END" {
		t.Errorf("the element ends in %q", got[900_000:])
	}
}

func TestEditedFieldKeepsItsDeadline(t *testing.T) {
	t.Parallel()
	const deadline = "9000000000000"
	b := newBoard(t)
	b.command("hset", "k", "f", "")
	b.command("hpexpireat", "k", deadline, "fields", "1", "f")
	b.expect(200, "PUT /element", "new", b.wantElements("f ").place(0)...)
	if got := b.command("hpexpiretime", "k", "fields", "1", "f").List[0]; string(got) != deadline {
		t.Errorf("the deadline is %s; want %s", got, deadline)
	}
}

func TestBadInputChangesNothing(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.command("zadd", "k", "1", "a")
	place := b.wantElements("a 1").place(0)
	for _, bad := range [][]string{
		{"GET /keys/sorted", "", "db", "1024"}, {"GET /keys/sorted", "", "cursor", "!"}, {"GET /history", "", "after", "x"},
		{"GET /value", "", "from", "x"}, {"GET /element", "", "cell", "2"}, {"GET /element", "", "type", "string"},
		{"PUT /element", "2", "offset", "-1"}, {"PUT /element", "2", "length", "2"},
		{"POST /element", "[]"}, {"POST /element", "{"}, {"PUT /ttl", "", "ttl_ms", "-1"},
	} {
		b.expect(400, bad[0], bad[1], slices.Concat(place, bad[2:])...)
	}
	if status, body := b.send("PUT", "/element", "no score", place...); status != 409 || body != "value is not a valid float" {
		t.Errorf("a bad score: %d %s", status, body)
	}
	b.expect(413, "PUT /element", strings.Repeat("1", maxValue+1), place...)
	b.wantElements("a 1")
}

func TestKeysNeedRightsAndWritesNeedTheHeader(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.command("hset", "k", "a", "1")
	b.command("hset", "secret:k", "a", "1")
	place := append(b.wantElements("a 1").place(0), "version", "any")
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: "ann", Rights: access.Rights{May: access.Scan, Grants: []access.Grant{{Prefix: "k", Read: true}}}}})
	b.user = users.Recognized(users.Anybody(), func() string { return "ann" })
	if list := get[keyList](b, "/keys/sorted"); !slices.Equal(list.names(), []string{"k"}) || list.Matches != 1 || len(list.Prefixes) > 0 {
		t.Errorf("a reader of k sees %+v", list)
	}
	for _, request := range []string{"GET /value", "GET /element"} {
		b.expect(403, request, "", append(place, "key", "secret:k")...)
	}
	for _, request := range []string{"POST /value", "PUT /value", "DELETE /value", "PUT /ttl", "POST /element", "PUT /element", "DELETE /element"} {
		b.expect(403, request, cells("b 2"), place...)
		method, path, _ := strings.Cut(request, " ")
		out := httptest.NewRecorder()
		b.d.ServeHTTP(out, httptest.NewRequestWithContext(access.With(t.Context(), access.System), method, path+"?key=k", nil))
		if out.Code != 403 {
			t.Errorf("%s without the page's header: %d", request, out.Code)
		}
	}
	b.wantElements("a 1")
}

func TestAStreamShowsItsConsumerGroups(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for _, id := range []string{"1", "2", "3"} {
		b.command("xadd", "k", id, "a", "b")
	}
	b.command("xgroup|create", "k", "mail", "1")
	b.command("xgroup|createconsumer", "k", "mail", "worker")
	got, _ := json.Marshal(get[value](b, "/value", "key", "k").Groups)
	if want := `[{"text":"mail","consumers":1,"pending":0,"last_delivered":"1-0","lag":2}]`; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMembersMergeOnlyOnRequest(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.command("sadd", "k", "a", "b")
	place := b.wantElements("a b").place(0)
	b.expect(409, "PUT /element", "b", place...)
	b.wantElements("a b")
	b.expect(200, "PUT /element", "b", append(place, "merge", "1")...)
	b.wantElements("b")
}

func TestAllFieldsAndGroupsOfAStreamCanBeSeen(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	args := []string{"1"}
	for i := range previewCells {
		args = append(args, "field", fmt.Sprint(i))
	}
	b.command("xadd", "k", args...)
	for i := range shownGroups + 1 {
		b.command("xgroup|create", "k", fmt.Sprintf("g%03d", i), "0")
	}
	v := get[value](b, "/value", "key", "k", "group", fmt.Sprint(shownGroups))
	if len(v.Groups) != 1 || v.Groups[0].Text != "g050" || v.GroupCount != shownGroups+1 {
		t.Errorf("the second page has %+v of %d groups", v.Groups, v.GroupCount)
	}
	line := v.Elements[0]
	seen := len(line.Cells)
	for line.Omitted > 0 {
		line = get[elementLine](b, "/element/cells", append(v.place(0), "cell", fmt.Sprint(seen))...)
		seen += len(line.Cells)
	}
	if seen != len(args) || line.Cells[1].Text != args[len(args)-1] {
		t.Errorf("%d of %d cells, and the last ones are %+v", seen, len(args), line.Cells)
	}
}
