package client

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Hash, List, Set, SortedSet and Stream are the collection at a key. Make one with [Client.HashAt] and the like: it costs nothing, and
// sends nothing. Redis clients see the same collections.
//
// Each method is atomic, and returns the version of the whole collection. Its comment names the Redis command, which
// you can use with [CommandOp] in a [Txn]. [Client.Command] runs all other commands. A collection without elements is
// no different from a key that does not exist.
//
// Writes take conditions, also [IfAnswer] and [IfWithin], and [WithTTL], which is for the whole collection. Elements
// are strings, and can have any bytes. An answer has at most 16 MiB. [Client.Elements] reads larger collections.
type (
	Hash      struct{ collectionAt }
	List      struct{ collectionAt }
	Set       struct{ collectionAt }
	SortedSet struct{ collectionAt }
	Stream    struct{ collectionAt }
)

// HashAt returns the hash at key.
func (c *Client) HashAt(key string) Hash { return Hash{collectionAt{c, key}} }

// ListAt returns the list at key.
func (c *Client) ListAt(key string) List { return List{collectionAt{c, key}} }

// SetAt returns the set at key.
func (c *Client) SetAt(key string) Set { return Set{collectionAt{c, key}} }

// SortedSetAt returns the sorted set at key.
func (c *Client) SortedSetAt(key string) SortedSet { return SortedSet{collectionAt{c, key}} }

// StreamAt returns the stream at key.
func (c *Client) StreamAt(key string) Stream { return Stream{collectionAt{c, key}} }

type collectionAt struct {
	client *Client
	key    string
}

func (at collectionAt) write(ctx context.Context, opts []WriteOption, name string, args ...string) (Answer, uint64, error) {
	a, err := at.client.Do(ctx, CommandOp(name, at.key, args...), opts...)
	return a, a.Value.Version, err
}

func (at collectionAt) read(ctx context.Context, opts []ReadOption, name string, args ...string) (Answer, uint64, error) {
	a, err := at.client.doOp(ctx, CommandOp(name, at.key, args...), at.client.readOptions(opts).level)
	return a, a.Value.Version, err
}

// find is read for what must be there.
func (at collectionAt) find(ctx context.Context, opts []ReadOption, name string, args ...string) (string, uint64, error) {
	a, version, err := at.read(ctx, opts, name, args...)
	if err == nil && !a.Found {
		err = ErrNotFound
	}
	return string(a.Value.Bytes), version, err
}

// Elements ranges over all elements of the collection at key, whatever its type, about 1 MiB at a time. An element of
// a list or set has one string. A hash has a field and its value. A sorted set has a member and its score. A stream
// has an id, then fields and values in turn.
//
// An element that exists during the whole loop is returned exactly once. An error is the last element.
func (c *Client) Elements(ctx context.Context, key string, opts ...ReadOption) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		for cursor, more := "", true; more; {
			a, err := c.doOp(ctx, CommandOp("any|page", key, cursor, strconv.Itoa(op.MaxKeys)), c.readOptions(opts).level)
			if err != nil {
				yield(nil, err)
				return
			}
			_, next, elements := collection.Contents(a.Value.Bytes)
			for _, e := range elements {
				if !yield(texts(nil, e), nil) {
					return
				}
			}
			cursor, more = string(next), next != nil
		}
	}
}

// texts appends the texts in a part of a nested answer.
func texts(all []string, part any) []string {
	switch part := part.(type) {
	case []byte:
		return append(all, string(part))
	case []any:
		for _, inner := range part {
			all = texts(all, inner)
		}
	}
	return all
}

func stringsOf(list [][]byte) []string {
	all := make([]string, len(list))
	for i, e := range list {
		all[i] = string(e)
	}
	return all
}

// inTurn returns names and values in turn.
func inTurn(fields map[string]string) []string {
	all := make([]string, 0, 2*len(fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		all = append(all, name, fields[name])
	}
	return all
}

// byName is the inverse of inTurn.
func byName(list []string) map[string]string {
	fields := make(map[string]string, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		fields[list[i]] = list[i+1]
	}
	return fields
}

// Set puts the fields, and leaves the others. (HSET)
func (h Hash) Set(ctx context.Context, fields map[string]string, opts ...WriteOption) (version uint64, err error) {
	_, version, err = h.write(ctx, opts, "hset", inTurn(fields)...)
	return version, err
}

// Get returns the value of a field. If there is none, the error is ErrNotFound. (HGET)
func (h Hash) Get(ctx context.Context, field string, opts ...ReadOption) (value string, version uint64, err error) {
	return h.find(ctx, opts, "hget", field)
}

// All returns all fields. (HGETALL)
func (h Hash) All(ctx context.Context, opts ...ReadOption) (fields map[string]string, version uint64, err error) {
	a, version, err := h.read(ctx, opts, "hgetall")
	return byName(stringsOf(a.List)), version, err
}

// Add adds delta to the integer of a field, and returns the sum. A field that is not there counts as 0. (HINCRBY)
func (h Hash) Add(ctx context.Context, field string, delta int64, opts ...WriteOption) (sum int64, version uint64, err error) {
	a, version, err := h.write(ctx, opts, "hincrby", field, strconv.FormatInt(delta, 10))
	return a.Number, version, err
}

// Delete removes fields, and returns how many there were. (HDEL)
func (h Hash) Delete(ctx context.Context, fields []string, opts ...WriteOption) (existed int64, version uint64, err error) {
	a, version, err := h.write(ctx, opts, "hdel", fields...)
	return a.Number, version, err
}

// Push puts values at the end, and returns how many there are now. (RPUSH; LPUSH puts them at the front)
func (l List) Push(ctx context.Context, values []string, opts ...WriteOption) (length int64, version uint64, err error) {
	a, version, err := l.write(ctx, opts, "rpush", values...)
	return a.Number, version, err
}

// Pop takes up to n values from the front. (LPOP; RPOP takes them from the end)
func (l List) Pop(ctx context.Context, n int, opts ...WriteOption) (values []string, version uint64, err error) {
	a, version, err := l.write(ctx, opts, "lpop", strconv.Itoa(n))
	return stringsOf(a.List), version, err
}

// Range returns the values from position from to position to. The first one is 0, the last one -1. (LRANGE)
func (l List) Range(ctx context.Context, from, to int, opts ...ReadOption) (values []string, version uint64, err error) {
	a, version, err := l.read(ctx, opts, "lrange", strconv.Itoa(from), strconv.Itoa(to))
	return stringsOf(a.List), version, err
}

// Add puts members in, and returns how many are new. (SADD)
func (s Set) Add(ctx context.Context, members []string, opts ...WriteOption) (added int64, version uint64, err error) {
	a, version, err := s.write(ctx, opts, "sadd", members...)
	return a.Number, version, err
}

// Remove takes members out, and returns how many there were. (SREM)
func (s Set) Remove(ctx context.Context, members []string, opts ...WriteOption) (existed int64, version uint64, err error) {
	a, version, err := s.write(ctx, opts, "srem", members...)
	return a.Number, version, err
}

// Has reports whether member is there. (SISMEMBER)
func (s Set) Has(ctx context.Context, member string, opts ...ReadOption) (found bool, version uint64, err error) {
	a, version, err := s.read(ctx, opts, "sismember", member)
	return a.Number == 1, version, err
}

// Members returns all members, in no particular order. (SMEMBERS)
func (s Set) Members(ctx context.Context, opts ...ReadOption) (members []string, version uint64, err error) {
	a, version, err := s.read(ctx, opts, "smembers")
	return stringsOf(a.List), version, err
}

// Scored is a member of a sorted set.
type Scored struct {
	Member string
	Score  float64
}

func scored(a Answer) []Scored {
	all := make([]Scored, 0, len(a.List)/2)
	for i := 0; i+1 < len(a.List); i += 2 {
		score, _ := strconv.ParseFloat(string(a.List[i+1]), 64) // the cluster has written it
		all = append(all, Scored{string(a.List[i]), score})
	}
	return all
}

// Add sets the scores of members, and returns how many are new. (ZADD)
func (s SortedSet) Add(ctx context.Context, members []Scored, opts ...WriteOption) (added int64, version uint64, err error) {
	args := make([]string, 0, 2*len(members))
	for _, m := range members {
		args = append(args, strconv.FormatFloat(m.Score, 'g', -1, 64), m.Member)
	}
	a, version, err := s.write(ctx, opts, "zadd", args...)
	return a.Number, version, err
}

// Remove takes members out, and returns how many there were. (ZREM)
func (s SortedSet) Remove(ctx context.Context, members []string, opts ...WriteOption) (existed int64, version uint64, err error) {
	a, version, err := s.write(ctx, opts, "zrem", members...)
	return a.Number, version, err
}

// Score returns the score of a member. If it is not there, the error is ErrNotFound. (ZSCORE)
func (s SortedSet) Score(ctx context.Context, member string, opts ...ReadOption) (score float64, version uint64, err error) {
	text, version, err := s.find(ctx, opts, "zscore", member)
	if err != nil {
		return 0, version, err
	}
	score, err = strconv.ParseFloat(text, 64)
	return score, version, err
}

// Range returns the members from rank from to rank to. The lowest score has rank 0, and the highest -1. (ZRANGE
// WITHSCORES)
func (s SortedSet) Range(ctx context.Context, from, to int, opts ...ReadOption) (members []Scored, version uint64, err error) {
	a, version, err := s.read(ctx, opts, "zrange", strconv.Itoa(from), strconv.Itoa(to), "withscores")
	return scored(a), version, err
}

// Pop takes up to n members with the lowest scores. (ZPOPMIN; ZPOPMAX takes those with the highest)
func (s SortedSet) Pop(ctx context.Context, n int, opts ...WriteOption) (members []Scored, version uint64, err error) {
	a, version, err := s.write(ctx, opts, "zpopmin", strconv.Itoa(n))
	return scored(a), version, err
}

// StreamEntry is an entry of a stream.
type StreamEntry struct {
	ID     string
	Fields map[string]string
}

// Add appends an entry, and returns its id, which is greater than all before. (XADD)
func (s Stream) Add(ctx context.Context, fields map[string]string, opts ...WriteOption) (id string, version uint64, err error) {
	a, version, err := s.write(ctx, opts, "xadd", append([]string{"*"}, inTurn(fields)...)...)
	return string(a.Value.Bytes), version, err
}

// Read returns up to n entries that come after the one with an id. "" is the beginning. To wait for more, [Client.Watch] the key.
// (XRANGE)
func (s Stream) Read(ctx context.Context, after string, n int, opts ...ReadOption) (entries []StreamEntry, version uint64, err error) {
	from := "-"
	if after != "" {
		from = "(" + after
	}
	a, version, err := s.read(ctx, opts, "xrange", from, "+", "count", strconv.Itoa(n))
	for _, entry := range a.Nested() {
		if all := texts(nil, entry); len(all) > 0 {
			entries = append(entries, StreamEntry{all[0], byName(all[1:])})
		}
	}
	return entries, version, err
}
