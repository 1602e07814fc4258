package client

import (
	"cmp"
	"math/bits"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// ReadOption is an option of a read.
type ReadOption func(*readOptions)

type readOptions struct {
	level  Level
	values bool
}

// At chooses the level of a read. Without it, the level is [Config].Read.
func At(level Level) ReadOption {
	return func(o *readOptions) { o.level = level }
}

// WithValues makes a scan return values, too.
func WithValues() ReadOption {
	return func(o *readOptions) { o.values = true }
}

func (c *Client) readOptions(opts []ReadOption) readOptions {
	if len(opts) == 0 {
		return readOptions{level: c.cfg.Read} // and no memory for what options would change
	}
	o := readOptions{level: c.cfg.Read}
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

// WriteOption is an option or a condition of a write. Each method says which options it takes, and
// refuses others.
type WriteOption func(*writeOptions)

// option is a set of write options.
type option uint16

const (
	withTTL option = 1 << iota
	keepTTL
	protected
	ifAbsent
	ifPresent
	ifVersion
	ifValue
	ifAnswer
	showValue
	atLeast
	atMost
	clamped
	tries
	emits
	parts
	collectFor

	conditions = ifAbsent | ifPresent | ifVersion | ifValue | ifAnswer
	bounds     = atLeast | atMost
)

// String returns the name of the first option of the set.
func (o option) String() string {
	names := [...]string{
		"WithTTL", "KeepTTL", "Protected", "IfAbsent", "IfPresent", "IfVersion", "IfValue", "IfAnswer",
		"ShowValue", "AtLeast", "AtMost", "Clamped", "Tries", "Emits",
		"Parts", "CollectFor",
	}
	return names[bits.TrailingZeros16(uint16(o))]
}

type writeOptions struct {
	given    option
	ttl      int64 // ms; 0 is none
	cond     op.Cond
	min, max *int64
	tries    int
	outbox   string // of an event
	event    []byte
	// Of a counter.
	parts      int
	collecting time.Duration
	err        *op.Error // the first option that is out of bounds
}

// give notes that the option is given, and refuses it beside one that excludes it.
func (o *writeOptions) give(opt, excludes option) {
	if other := o.given & excludes; other != 0 {
		o.fail(op.Invalid(opt.String(), "cannot be combined with %s", other))
	}
	o.given |= opt
}

// fail keeps the first error. err may be nil.
func (o *writeOptions) fail(err *op.Error) { o.err = cmp.Or(o.err, err) }

func (o *writeOptions) has(opt option) bool { return o.given&opt != 0 }

// WithTTL sets the time to live, counted from the moment when the cluster takes the write. A d below 1 ms is refused.
// Others are rounded up to whole milliseconds. Without it, Add keeps the old time to live.
func WithTTL(d time.Duration) WriteOption {
	return func(o *writeOptions) {
		o.give(withTTL, keepTTL)
		ms, err := milliseconds(d)
		o.fail(err)
		o.ttl = ms
	}
}

// KeepTTL keeps the time to live and the protection of the old value. It cannot be combined with
// WithTTL. SetMany does not take it.
func KeepTTL() WriteOption {
	return func(o *writeOptions) { o.give(keepTTL, withTTL) }
}

// Protected makes sure that the record is never evicted. A later Set removes the protection, unless
// it has Protected or KeepTTL. Other writes keep it.
func Protected() WriteOption {
	return func(o *writeOptions) { o.give(protected, 0) }
}

// AtLeast makes Add fail with a [ConditionError] if the sum would be less than n.
func AtLeast(n int64) WriteOption {
	return func(o *writeOptions) {
		o.give(atLeast, atLeast)
		o.min = &n
	}
}

// AtMost makes Add fail with a [ConditionError] if the sum would be more than n.
func AtMost(n int64) WriteOption {
	return func(o *writeOptions) {
		o.give(atMost, atMost)
		o.max = &n
	}
}

// Clamped makes Add store the bound of AtLeast or AtMost if the sum would be beyond it.
func Clamped() WriteOption {
	return func(o *writeOptions) { o.give(clamped, 0) }
}

// Tries is how often Update and UpdateMany may lose against other writers before they fail, 1 to
// 1,000. The default is 5.
func Tries(n int) WriteOption {
	return func(o *writeOptions) {
		o.give(tries, 0)
		if n < 1 || n > maxTries {
			o.fail(op.Invalid("Tries", "is %d; it lies between 1 and %d", n, maxTries))
		}
		o.tries = n
	}
}

// newWriteOptions returns the options of a call that takes those allowed.
func newWriteOptions(allowed option, opts []WriteOption) (writeOptions, *op.Error) {
	if len(opts) == 0 {
		return writeOptions{}, nil
	}
	var o writeOptions
	for _, opt := range opts {
		opt(&o)
	}
	switch extra := o.given &^ allowed; {
	case o.err != nil:
		return o, o.err
	case extra != 0:
		return o, op.Invalid(extra.String(), "is not an option of this call")
	case o.has(showValue) && !o.has(conditions|bounds):
		return o, op.Invalid("ShowValue", "needs a condition")
	}
	return o, nil
}

// milliseconds returns a time to live as the cluster counts it, rounded up: a record
// never ends before its caller thinks it does. The largest duration is op.MaxTTL and a
// part of a millisecond, so only the lower bound can be missed.
func milliseconds(d time.Duration) (int64, *op.Error) {
	if d < time.Millisecond {
		return 0, op.Invalid("ttl", "is %v; it must be at least 1 ms", d)
	}
	return min(int64((d-1)/time.Millisecond)+1, op.MaxTTL), nil
}
