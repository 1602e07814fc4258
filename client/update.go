package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

const (
	defaultTries = 5
	maxTries     = 1000

	forUpdate = withTTL | keepTTL | protected | tries
)

// errLost is why one try of an update failed: somebody else changed what it had read.
var errLost = errors.New("somebody else changed what was read")

// Update reads key, calls decide for the new value, and writes it if nobody has changed the key
// since. Otherwise it starts again, after a random pause. found is false if key does not exist.
// Update may call decide several times. An error of decide ends it.
//
// Update returns the new version, and how often another writer was faster. After that has happened
// [Tries] times, the error matches ErrConditionNotMet. A protected record stays protected. Update
// takes WithTTL, KeepTTL, Protected and Tries. Without WithTTL or KeepTTL, the key no longer expires.
func (c *Client) Update(
	ctx context.Context, key string, decide func(old Value, found bool) ([]byte, error), opts ...WriteOption,
) (version uint64, lost int, err error) {
	return update(ctx, c, opts, func(o writeOptions) (uint64, error) {
		old, err := c.bare().Get(ctx, key, At(Fresh))
		found := err == nil
		if err != nil && !errors.Is(err, ErrNotFound) {
			return 0, err
		}
		value, err := decide(old, found)
		if err != nil {
			return 0, err
		}
		res, err := c.do(ctx, o.change(key, value, unchanged(old.Version)), Local)
		if err == nil && res.Unmet {
			err = errLost
		}
		return res.Version, err
	})
}

// change is set for a value that was computed from the old one. It keeps the protection.
func (o writeOptions) change(key string, value []byte, cond op.Cond) op.Set {
	changed := o.set(key, value, cond)
	changed.KeepProtection = !changed.Protect
	return changed
}

// UpdateMany is [Client.Update] for several keys. The keys must be in one slot, for example because
// they have the same {tag}.
//
// decide gets the values of the keys that exist, as they were at one instant. It returns at most
// one new value for each key. If any of the keys has changed meanwhile, also one that decide does
// not write, nothing is written, and UpdateMany starts again. written has the keys and their new
// versions, in the order of decide.
func (c *Client) UpdateMany(
	ctx context.Context, keys []string, decide func(old map[string]Value) ([]Pair, error), opts ...WriteOption,
) (written []Result, lost int, err error) {
	if err := oneSlot(c.slotHash(), keys); err != nil {
		return nil, 0, err
	}
	get := op.MGet{Keys: bytesOf(keys)}
	return update(ctx, c, opts, func(o writeOptions) ([]Result, error) {
		read, err := c.bare().do(ctx, get, Fresh)
		if err != nil {
			return nil, err
		}
		pairs, err := decide(present(read.Items))
		if err != nil || len(pairs) == 0 {
			return nil, err
		}
		return c.commit(ctx, read.Items, pairs, o)
	})
}

// present returns the values of the keys that exist.
func present(items []op.Item) map[string]Value {
	values := map[string]Value{}
	for _, it := range items {
		if it.Found {
			values[string(it.Key)] = newResult(it).Value
		}
	}
	return values
}

// commit writes the pairs if no key has changed since it was read.
func (c *Client) commit(ctx context.Context, read []op.Item, pairs []Pair, opts writeOptions) ([]Result, error) {
	var o txnop.Txn
	for _, it := range read {
		o.Compares = append(o.Compares, op.Compare{Key: it.Key, Cond: unchanged(it.Version)})
	}
	for _, p := range pairs {
		if !slices.ContainsFunc(read, func(it op.Item) bool { return string(it.Key) == p.Key }) {
			return nil, op.Invalid("key", "%q was not read by the update that writes it", p.Key)
		}
		o.Then = append(o.Then, opts.change(p.Key, p.Value, op.Cond{}))
	}
	res, err := c.do(ctx, o, Local)
	switch {
	case err != nil:
		return nil, err
	case res.Unmet:
		return nil, errLost
	}
	written := make([]Result, len(pairs))
	for i, r := range res.Results {
		written[i] = Result{Key: pairs[i].Key, Existed: r.Found, Value: Value{Version: r.Version}}
	}
	return written, nil
}

// update tries until a try does not lose, or has lost too often.
func update[T any](ctx context.Context, c *Client, opts []WriteOption, try func(writeOptions) (T, error)) (done T, lost int, err error) {
	o, invalid := newWriteOptions(forUpdate, opts)
	if invalid != nil {
		return done, 0, invalid
	}
	for {
		done, err = try(o)
		if err != errLost { // if it is wrapped, it comes from another update, within decide
			return done, lost, err
		}
		if lost++; lost == cmp.Or(o.tries, defaultTries) {
			return done, lost, fmt.Errorf("%w: %w, %d times", ErrConditionNotMet, errLost, lost)
		}
		if ended := c.caller.Pause(ctx, lost); ended != nil {
			return done, lost, c.caller.GaveUp(ended, lost, errLost)
		}
	}
}

// unchanged holds while the key has the version at which it was read, 0 for absent.
func unchanged(version uint64) op.Cond {
	if version == 0 {
		return op.Cond{Kind: op.CondAbsent}
	}
	return op.Cond{Kind: op.CondVersion, Version: version}
}

// oneSlot refuses lists of keys that no transaction could be sure to hold together.
func oneSlot(hash op.Hash, keys []string) error {
	if len(keys) == 0 || len(keys) > op.MaxTxnKeys {
		return op.Invalid("keys", "there are %d; one update takes 1 to %d", len(keys), op.MaxTxnKeys)
	}
	for _, key := range keys {
		if hash.SlotOf([]byte(key)) != hash.SlotOf([]byte(keys[0])) {
			return op.Invalid("keys", "%q and %q are in different slots; give them the same {tag}", keys[0], key)
		}
	}
	return nil
}
