package reconcile

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/client"
)

// doubt is a key that seems to differ. The scan may have missed it, or have read it before a change.
type doubt struct {
	key      string
	value    []byte // in the list
	listed   bool
	repeated bool // the list had the key before
}

// At most so many doubts are resolved together, and so many bytes of the list, because their values are in memory meanwhile.
const (
	maxDoubts     = 128
	maxDoubtBytes = 1 << 20
)

// doubts collects keys, and reads the latest values of many at a time.
type doubts struct {
	*Comparison
	matcher matcher
	yield   func(Difference, error) bool

	waiting []doubt
	bytes   int
}

func (d *doubts) add(ctx context.Context, next doubt) error {
	d.waiting, d.bytes = append(d.waiting, next), d.bytes+len(next.value)
	if len(d.waiting) < maxDoubts && d.bytes < maxDoubtBytes {
		return nil
	}
	return d.resolve(ctx)
}

// resolve returns those differences to the caller that are still there.
func (d *doubts) resolve(ctx context.Context) error {
	keys := make([]string, len(d.waiting))
	for i, w := range d.waiting {
		keys[i] = w.key
	}
	results, err := d.Client.GetMany(ctx, keys, client.At(client.Fresh))
	if err != nil {
		return fmt.Errorf("reading the records that differ: %w", err)
	}
	for i, w := range d.waiting {
		found, differs, err := d.judge(w, results[i])
		if err != nil {
			return fmt.Errorf("reading the list: %w", err)
		}
		if differs && !d.yield(found, nil) {
			return errStopped
		}
	}
	d.waiting, d.bytes = nil, 0
	return nil
}

// judge compares an element of the list with the latest value of the record.
func (d *doubts) judge(w doubt, latest client.Result) (found Difference, differs bool, err error) {
	found = Difference{Key: w.key, Kind: Different}
	var here []byte
	if latest.Existed && !d.KeysOnly {
		here = d.matcher.reduce(latest.Value.Bytes)
		found.Here = append([]byte{}, d.matcher.showHere(here)...)
	}
	if w.listed && !d.KeysOnly {
		found.There = append([]byte{}, d.matcher.showThere(here, w.value)...)
	}
	switch {
	case w.repeated:
		found.Kind = Repeated
	case !latest.Existed:
		found.Kind = MissingHere
		return found, w.listed, nil
	case !w.listed:
		found.Kind = MissingThere
	default:
		same, err := d.equal(here, w.value)
		return found, !same, err
	}
	return found, true, nil
}

// equal compares the reduced value of a record with that of the list.
func (d *doubts) equal(reduced, listed []byte) (bool, error) {
	if d.KeysOnly {
		return true, nil
	}
	return d.matcher.equal(reduced, listed)
}
