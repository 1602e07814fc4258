package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// This file has the commands with which the dashboard reads and changes each type of collection.

// collection is a hash, list, set, sorted set or stream at a key.
type collection interface {
	length() client.Op
	// page returns about count elements. A search for a name finds that element, or starts there if names are positions.
	page(ctx context.Context, from, name string, count int) (page, error)
	// add returns a command that answers 0 if the element exists. There is at least one cell.
	add(cells []string) client.Op
	// edit replaces the last cell. Like remove, it fails if the element has changed.
	edit(ctx context.Context, e element, cell string) error
	remove(ctx context.Context, e element) error
}

type page struct {
	elements []element
	next     string // "" at the end
}

func (k record) as(typeName string) (collection, error) {
	switch typeName {
	case "hash":
		return hash{k}, nil
	case "list":
		return list{k}, nil
	case "set":
		return set{k}, nil
	case "zset":
		return sortedSet{k}, nil
	case "stream":
		return stream{k}, nil
	}
	return nil, op.Invalid("type", "is %.32q; a collection is a hash, list, set, zset or stream", typeName)
}

type hash struct{ record }

func (h hash) length() client.Op            { return h.op("hlen") }
func (h hash) add(cells []string) client.Op { return h.op("hsetnx", cells...) }

func (h hash) page(ctx context.Context, from, name string, count int) (page, error) {
	if name != "" {
		return findPair(ctx, h.record, "hget", name)
	}
	return scanPage(ctx, h.record, "hscan", 2, from, count)
}

// edit keeps the field's deadline, which HSET removes.
func (h hash) edit(ctx context.Context, e element, value string) error {
	deadlines, err := h.do(ctx, "hpexpiretime", "fields", "1", e.name())
	if err != nil {
		return err
	}
	ops := []client.Op{h.op("hset", e.name(), value)}
	for _, deadline := range deadlines.List {
		if ms, _ := strconv.ParseInt(string(deadline), 10, 64); ms > 0 {
			ops = append(ops, h.op("hpexpireat", string(deadline), "fields", "1", e.name()))
		}
	}
	return h.commit(ctx, e.answers("hget"), ops...)
}

func (h hash) remove(ctx context.Context, e element) error {
	return h.commit(ctx, e.answers("hget"), h.op("hdel", e.name()))
}

type list struct{ record }

func (l list) length() client.Op            { return l.op("llen") }
func (l list) add(cells []string) client.Op { return l.op("rpush", cells...) }

func (l list) page(ctx context.Context, from, index string, count int) (page, error) {
	r, err := newRanks(ctx, l.client, l.length(), cmp.Or(from, index), count)
	if err != nil {
		return page{}, err
	}
	a, err := l.do(ctx, "lrange", strconv.Itoa(r.first), strconv.Itoa(r.last))
	p := page{next: r.next}
	for i, value := range a.List {
		p.elements = append(p.elements, element{[]byte(strconv.Itoa(r.first + i)), value})
	}
	return p, err
}

func (l list) edit(ctx context.Context, e element, value string) error {
	return l.commit(ctx, e.answers("lindex"), l.op("lset", e.name(), value))
}

// remove marks the element first, because lists can only remove by value.
func (l list) remove(ctx context.Context, e element) error {
	mark := rand.Text()
	return l.commit(ctx, e.answers("lindex"), l.op("lset", e.name(), mark), l.op("lrem", "1", mark))
}

type set struct{ record }

func (s set) length() client.Op            { return s.op("scard") }
func (s set) add(cells []string) client.Op { return s.op("sadd", cells...) }

func (s set) page(ctx context.Context, from, member string, count int) (page, error) {
	if member == "" {
		return scanPage(ctx, s.record, "sscan", 1, from, count)
	}
	a, err := s.do(ctx, "sismember", member)
	if a.Number == 0 {
		return page{}, err
	}
	return page{elements: []element{{[]byte(member)}}}, err
}

func (s set) edit(ctx context.Context, e element, member string) error {
	return s.rename(ctx, e, member, false)
}

// rename returns errExists if the new member exists, unless the two may merge. It adds before it removes: an empty set would lose its
// time to live.
func (s set) rename(ctx context.Context, e element, member string, merge bool) error {
	if member == e.name() {
		return nil
	}
	txn := client.Txn{
		If:   []client.Compare{client.When(s.key, client.IfAnswer("1", "sismember", e.name()))},
		Then: []client.Op{s.op("sadd", member), s.op("srem", e.name())},
	}
	if !merge {
		txn.If = append(txn.If, client.When(s.key, client.IfAnswer("0", "sismember", member)))
	}
	res, err := s.client.Txn(ctx, txn)
	if err != nil || res.Met {
		return err
	}
	old, err := s.do(ctx, "sismember", e.name())
	if err != nil {
		return err
	}
	if old.Number == 0 || merge {
		return errChanged
	}
	return errExists
}

func (s set) remove(ctx context.Context, e element) error {
	return removedOne(s.do(ctx, "srem", e.name()))
}

// removedOne returns errChanged if a command has found nothing to remove.
func removedOne(a client.Answer, err error) error {
	if err == nil && a.Number == 0 {
		return errChanged
	}
	return err
}

type sortedSet struct{ record }

func (z sortedSet) length() client.Op { return z.op("zcard") }

func (z sortedSet) add(cells []string) client.Op {
	return z.op("zadd", slices.Concat([]string{"nx"}, cells[1:], cells[:1])...)
}

func (z sortedSet) page(ctx context.Context, from, member string, count int) (page, error) {
	if member != "" {
		return findPair(ctx, z.record, "zscore", member)
	}
	r, err := newRanks(ctx, z.client, z.length(), from, count)
	if err != nil {
		return page{}, err
	}
	a, err := z.do(ctx, "zrange", strconv.Itoa(r.first), strconv.Itoa(r.last), "withscores")
	return page{slices.Collect(slices.Chunk(element(a.List), 2)), r.next}, err
}

func (z sortedSet) edit(ctx context.Context, e element, score string) error {
	return z.commit(ctx, e.answers("zscore"), z.op("zadd", score, e.name()))
}

func (z sortedSet) remove(ctx context.Context, e element) error {
	return z.commit(ctx, e.answers("zscore"), z.op("zrem", e.name()))
}

type stream struct{ record }

func (s stream) length() client.Op { return s.op("xlen") }

func (s stream) add(cells []string) client.Op {
	return s.op("xadd", append([]string{"*"}, cells...)...)
}

// page returns the newest entries first.
func (s stream) page(ctx context.Context, from, id string, count int) (p page, err error) {
	a, err := s.do(ctx, "xrevrange", cmp.Or(from, id, "+"), "-", "count", strconv.Itoa(count))
	for _, entry := range a.Nested() {
		p.elements = append(p.elements, flatten(nil, entry))
	}
	if len(p.elements) < count {
		return p, err
	}
	next := "(" + p.elements[count-1].name()
	older, err := s.do(ctx, "xrevrange", next, "-", "count", "1")
	if len(older.Nested()) > 0 {
		p.next = next
	}
	return p, err
}

func (stream) edit(context.Context, element, string) error {
	return op.Invalid("type", "entries of a stream cannot change: add a new entry, and delete this one")
}

func (s stream) remove(ctx context.Context, e element) error {
	return removedOne(s.do(ctx, "xdel", e.name()))
}

func flatten(e element, nested any) element {
	switch part := nested.(type) {
	case []byte:
		return append(e, part)
	case []any:
		for _, inner := range part {
			e = flatten(e, inner)
		}
	}
	return e
}

func findPair(ctx context.Context, k record, command, name string) (page, error) {
	a, err := k.do(ctx, command, name)
	if !a.Found {
		return page{}, err
	}
	return page{elements: []element{{[]byte(name), a.Value.Bytes}}}, err
}

// scanPage returns a page of HSCAN or SSCAN, sorted in itself.
func scanPage(ctx context.Context, k record, command string, cells int, cursor string, count int) (page, error) {
	a, err := k.do(ctx, command, cmp.Or(cursor, "0"), strconv.Itoa(count))
	p := page{elements: slices.SortedFunc(slices.Chunk(element(a.List), cells), func(a, b element) int { return slices.Compare(a[0], b[0]) })}
	if a.Number != 0 {
		p.next = strconv.FormatInt(a.Number, 10)
	}
	return p, err
}

// ranks are the bounds of a page of a list or sorted set.
type ranks struct {
	first, last int
	next        string
}

// newRanks counts a negative from backwards from the end.
func newRanks(ctx context.Context, c *client.Client, length client.Op, from string, count int) (ranks, error) {
	first, err := strconv.Atoi(cmp.Or(from, "0"))
	if err != nil {
		return ranks{}, op.Invalid("index", "is %.32q; it must be a whole number", from)
	}
	a, err := c.Do(ctx, length)
	size := int(a.Number)
	if first < 0 {
		first += size
	}
	first = min(max(first, 0), size)
	r := ranks{first: first, last: first + count - 1}
	if first+count < size {
		r.next = strconv.Itoa(first + count)
	}
	return r, err
}
