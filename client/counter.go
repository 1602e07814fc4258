package client

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Counter is a number that many callers change at the same time, such as likes, page views, or the tickets that are sold. Make it with
// [Client.Counter].
//
// While one request is in flight, the client collects the additions of all callers for the next one. So a thousand
// callers cost the cluster little more than one. See docs/decisions/0012-sessions.md.
type Counter struct {
	client     *Client
	name       string
	parts      int
	min, max   int64 // of the whole
	ttl        int64 // ms; 0 is none
	collecting time.Duration
	invalid    *op.Error // an option or argument out of bounds
}

// MaxParts is the maximum number of parts of a [Counter].
const MaxParts = 64

// Parts splits a [Counter] into n keys, 1 to [MaxParts]. This spreads its load over groups. It is for counters to
// which hundreds of processes add.
//
// All programs must give the same n and the same bounds. Later the bounds can widen. They cannot narrow, and n cannot change: begin another counter
// instead.
func Parts(n int) WriteOption {
	return func(o *writeOptions) {
		o.give(parts, 0)
		if n < 1 || n > MaxParts {
			o.fail(op.Invalid("Parts", "is %d; it must be 1 to %d", n, MaxParts))
		}
		o.parts = n
	}
}

// CollectFor delays the additions to a [Counter] by up to d, so that one request carries more of them. The maximum is
// a second.
func CollectFor(d time.Duration) WriteOption {
	return func(o *writeOptions) {
		o.give(collectFor, 0)
		if d < 0 || d > time.Second {
			o.fail(op.Invalid("CollectFor", "is %v; it must be 0 to 1s", d))
		}
		o.collecting = d
	}
}

// Counter returns the counter with this name. It sends no request, and the counter needs no Close. It takes AtLeast,
// AtMost, WithTTL, Parts and CollectFor.
//
// The counter is the integer at the key name. [Client.Add] and Redis clients can use that key, too. With [Parts], each
// part has a key, see [Counter.Keys]. Its records are never evicted. With WithTTL, the time to live counts from the
// last addition. WithTTL and Parts cannot be combined. Wrong options are refused when the counter is used.
func (c *Client) Counter(name string, opts ...WriteOption) Counter {
	o, err := newWriteOptions(bounds|withTTL|parts|collectFor, opts)
	k := Counter{client: c, name: name, parts: max(1, o.parts), min: math.MinInt64, max: math.MaxInt64, ttl: o.ttl, collecting: o.collecting, invalid: err}
	if o.min != nil {
		k.min = *o.min
	}
	if o.max != nil {
		k.max = *o.max
	}
	switch {
	case err != nil:
	case k.min > k.max:
		k.invalid = op.Invalid("AtLeast", "is %d, over AtMost, %d", k.min, k.max)
	case k.parts > 1 && k.ttl > 0:
		k.invalid = op.Invalid("WithTTL", "cannot be combined with Parts, which would end one by one")
	case k.parts > 1 && strings.ContainsAny(name, "{}"):
		k.invalid = op.Invalid("name", "is %q; with Parts, it cannot have braces, which would keep all parts in one group", name)
	}
	return k
}

// Keys returns the keys of the counter's parts, for example to delete it. The first one is its name.
func (k Counter) Keys() []string {
	keys := make([]string, k.parts)
	for i := range keys {
		keys[i] = k.key(i)
	}
	return keys
}

func (k Counter) key(part int) string {
	if part == 0 {
		return k.name
	}
	return k.name + "/" + strconv.Itoa(part)
}

// Add adds n, which may be negative. It returns when the sum is on disk at a majority.
//
// If n does not fit, the error is a [ConditionError]. AtMost limits only positive n, and AtLeast only negative n. An
// addition that fits is never refused because of others in the same request.
//
// If ctx ends before n was sent, the error matches ErrUnavailable, and nothing happens. If it ends later, the error
// matches ErrUnknownOutcome. It has no ticket, because n was sent together with the additions of others.
func (k Counter) Add(ctx context.Context, n int64) error {
	switch {
	case k.invalid != nil:
		return k.invalid
	case n == 0:
		return nil
	case n == math.MinInt64:
		return op.Invalid("n", "is %d; it must be %d at least", n, math.MinInt64+1)
	}
	return k.client.sums.add(ctx, way{k, n < 0}, uint64(max(n, -n)))
}

// Value returns the value of the counter, 0 if nobody has added anything.
//
// With [Parts], it is their sum. During additions, that sum can be off by the amount that is moving between parts. At
// level [Linearizable] it is always exact, but the parts take no additions meanwhile, for some ms.
func (k Counter) Value(ctx context.Context, opts ...ReadOption) (sum int64, err error) {
	if k.invalid != nil {
		return 0, k.invalid
	}
	level := k.client.readOptions(opts).level
	var values []Value
	if k.parts > 1 && level == Linearizable {
		values, err = k.atOnce(ctx)
	} else {
		values, err = k.read(ctx, level)
	}
	for _, v := range values {
		sum += k.integer(v, &err)
	}
	return sum, err
}

// read returns the values of all parts. The version of those that do not exist is 0.
func (k Counter) read(ctx context.Context, level Level) ([]Value, error) {
	results, err := k.client.bare().GetMany(ctx, k.Keys(), At(level))
	values := make([]Value, len(results))
	for i, r := range results {
		values[i] = r.Value
	}
	return values, err
}

// atOnce is read for one moment.
func (k Counter) atOnce(ctx context.Context) ([]Value, error) {
	var all Txn
	for _, key := range k.Keys() {
		all.Then = append(all.Then, GetOp(key))
	}
	for {
		res, err := k.client.bare().Txn(ctx, all)
		if err == nil && res.Results == nil { // the answer was lost
			continue
		}
		values := make([]Value, len(res.Results))
		for i, r := range res.Results {
			values[i] = r.Value
		}
		return values, err
	}
}

// integer returns the number that a part has. If it has none, it sets err.
func (k Counter) integer(v Value, err *error) int64 {
	if v.Version == 0 {
		return 0
	}
	n, invalid := strconv.ParseInt(string(v.Bytes), 10, 64)
	if invalid != nil && *err == nil {
		*err = &op.Error{Kind: op.KindConflict, Field: "value", Message: "of the counter " + strconv.Quote(k.name) + " is not an integer"}
	}
	return n
}
