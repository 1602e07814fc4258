// Package reconcile compares the records under a prefix with somebody else's list, such as the settlement file of a payment service.
//
// Both sides can be larger than the memory. The list is sorted on disk, in the order in which a scan finds records. Then one pass over
// both sides finds the differences, see decision 0071.
//
// # Invariants
//
//   - A comparison changes no record that it compares.
//   - The whole list is read before the first difference is reported.
//   - No encoding is guessed. A line that cannot be decoded ends the comparison.
package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
)

// Record is an element of the other list.
type Record struct {
	Key   string // the whole key, with the prefix
	Value []byte
}

// Kind says how the two sides differ.
type Kind string

const (
	MissingHere  Kind = "missing here"  // the list has it, the cluster does not
	MissingThere Kind = "missing there" // the cluster has it, the list does not
	Different    Kind = "different"     // both have it, with different values
	Repeated     Kind = "repeated"      // the list has it once more; There is that value
)

// Difference is what one side has and the other does not.
type Difference struct {
	Key   string
	Kind  Kind
	Here  []byte // the value in the cluster. Nil: it is missing there, or only keys are compared
	There []byte // the value in the list. Nil: as above
}

// Comparison says what to compare, and counts what was compared. Use each one once.
type Comparison struct {
	Client *client.Client
	Prefix string // of the records. The list has keys with this prefix only
	// Value returns what the list should have as the value of a record. Nil: the record's own value.
	Value func(value []byte) []byte
	// KeysOnly compares no values.
	KeysOnly bool
	// Memory is how many bytes to use for sorting. 0 means 128 MiB. A record that is larger is sorted nevertheless.
	Memory int
	// Dir is where the sorted list is kept meanwhile. "" means the system's directory for temporary files. It needs as much room as the list.
	Dir string

	Here, There int64 // records that were compared
}

const defaultMemory = 128 << 20

// Differences ranges over the differences, in no particular order. An error is the last element.
//
// Others may write meanwhile. Each difference is looked at again before it is returned, with the latest value of the record. So a record
// that equals the list is never returned, although the scan may have missed it.
func (c *Comparison) Differences(ctx context.Context, list iter.Seq2[Record, error]) iter.Seq2[Difference, error] {
	return c.differences(ctx, byteMatcher(c.Value), list)
}

func (c *Comparison) differences(ctx context.Context, m matcher, list iter.Seq2[Record, error]) iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		err := c.compare(ctx, m, list, yield)
		if err != nil && !errors.Is(err, errStopped) {
			yield(Difference{}, err)
		}
	}
}

// errStopped means that the caller wants no more differences.
var errStopped = errors.New("stopped")

func (c *Comparison) compare(ctx context.Context, m matcher, list iter.Seq2[Record, error], yield func(Difference, error) bool) error {
	memory := cmp.Or(c.Memory, defaultMemory) / 2 // each for the list and for the records of a slot
	there := newSorter(direct.Of(c.Client).SlotHash(), memory, c.Dir)
	defer there.close()
	for r, err := range list {
		if err == nil {
			err = c.check(r.Key)
		}
		if err == nil {
			err = errors.Join(there.add(r.Key, r.Value), ctx.Err())
		}
		if err != nil {
			return fmt.Errorf("reading the list: %w", err)
		}
		c.There++
	}
	here := newSorter(direct.Of(c.Client).SlotHash(), memory, c.Dir)
	defer here.close()
	doubts := doubts{Comparison: c, matcher: m, yield: yield}
	if err := merge(ctx, c.records(ctx, m, here), there.sorted(), &doubts); err != nil {
		return err
	}
	return doubts.resolve(ctx)
}

// check refuses what can be no key under the prefix.
func (c *Comparison) check(key string) error {
	switch {
	case len(key) == 0 || len(key) > op.MaxLongKey:
		return op.Invalid("key", "has %d bytes; it must have 1 to %d", len(key), op.MaxLongKey)
	case !strings.HasPrefix(key, c.Prefix):
		return op.Invalid("key", "%.64q does not start with the prefix %.64q", key, c.Prefix)
	}
	return nil
}

// records ranges over the records of the cluster, in the order of sorters. A scan goes slot by slot, so s sorts one slot at a time.
func (c *Comparison) records(ctx context.Context, m matcher, s *sorter) iter.Seq2[Record, error] {
	opts := []client.ReadOption{client.WithValues()}
	if c.KeysOnly {
		opts = nil
	}
	return func(yield func(Record, error) bool) {
		flush := func() bool {
			for r, err := range s.sorted() {
				if !yield(r, err) || err != nil {
					return false
				}
			}
			s.reset()
			return true
		}
		slot := uint16(0)
		for e, err := range c.Client.Scan(ctx, c.Prefix, opts...) {
			if at := s.hash.SlotOf([]byte(e.Key)); err == nil && at != slot {
				if !flush() {
					return
				}
				slot = at
			}
			if err == nil && e.Collection && !c.KeysOnly {
				err = op.Invalid("prefix", "%.64q is a collection, which has no value to compare", e.Key)
			}
			if err == nil {
				err = s.add(e.Key, c.value(m, e.Bytes))
			}
			if err != nil {
				yield(Record{}, fmt.Errorf("scanning %q: %w", c.Prefix, err))
				return
			}
			c.Here++
		}
		flush()
	}
}

// value returns what to compare of a record's value.
func (c *Comparison) value(m matcher, value []byte) []byte {
	if c.KeysOnly {
		return nil
	}
	return m.reduce(value)
}

// merge goes through both sides at once, and hands to doubts what is not on both.
func merge(ctx context.Context, here, there iter.Seq2[Record, error], doubts *doubts) error {
	nextHere, stopHere := iter.Pull2(here)
	defer stopHere()
	nextThere, stopThere := iter.Pull2(there)
	defer stopThere()
	ours, errHere, more := nextHere()
	theirs, errThere, listed := nextThere()
	last := "" // key of the list
	for more || listed {
		if err := cmp.Or(errHere, errThere); err != nil {
			return err
		}
		var err error
		var order int
		switch {
		case listed && theirs.Key == last:
			order, err = 1, doubts.add(ctx, doubt{key: last, value: theirs.Value, listed: true, repeated: true})
		case !listed || more && compareKeys(direct.Of(doubts.Client).SlotHash(), ours.Key, theirs.Key) < 0:
			order, err = -1, doubts.add(ctx, doubt{key: ours.Key})
		case !more || ours.Key != theirs.Key:
			order, err = 1, doubts.add(ctx, doubt{key: theirs.Key, value: theirs.Value, listed: true})
		default:
			if same, _ := doubts.equal(ours.Value, theirs.Value); !same { // an error comes again with the latest value
				err = doubts.add(ctx, doubt{key: theirs.Key, value: theirs.Value, listed: true})
			}
		}
		if err != nil {
			return err
		}
		if order <= 0 {
			ours, errHere, more = nextHere()
		}
		if order >= 0 {
			last = theirs.Key
			theirs, errThere, listed = nextThere()
		}
	}
	return nil
}
