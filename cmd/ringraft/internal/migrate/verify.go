package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer"
)

// While writes go on, one side lags. So a key that differs is only a suspect. It is equal once both sides have shown the same value, and
// different once neither has changed while the copy had time to catch up.

const (
	// maxSuspects is how many suspects gather before they are looked at again.
	maxSuspects = 50_000
	// suspectRounds is how often a key that keeps changing is looked at.
	suspectRounds = 10
	// quietRounds is for how many rounds a difference must stay. A busy key can return to a value by chance.
	quietRounds = 3
)

// Verified counts what [Verify] has found.
type Verified struct {
	Keys        int64 `json:"keys"`
	Differences int64 `json:"differences"`
	Busy        int64 `json:"busy"` // keys that changed too often to be compared
}

// Finding is a key that is not known to be equal. Functions have database -1.
type Finding struct {
	Key  Key
	Busy bool
	How  string
}

// verifier compares the keys of one shard.
type verifier struct {
	*Verified
	theirs, ours *keyspace
	journal      *journal
	found        func(Finding)
	suspects     map[Key]*suspect
}

// suspect has what a key has been on each side.
type suspect struct {
	theirs, ours []fingerprint
	quiet        int // rounds without a change
}

// Verify compares all keys and functions of the sources with those of a cluster. It leaves out databases that belong to none of them.
func Verify(ctx context.Context, c *Cluster, sources Sources, found func(Finding), progress func(keys int)) (Verified, error) {
	all := &verification{cluster: c, found: found}
	defer all.close()
	if err := all.open(ctx, sources); err != nil {
		return all.Verified, err
	}
	for _, v := range all.verifiers {
		err := v.compareKeys(ctx, progress)
		if isResharding(err) {
			err = fmt.Errorf("%w; %s", err, reshardingAdvice)
		}
		if err != nil {
			return all.Verified, err
		}
	}
	err := all.compareFunctions(ctx)
	return all.Verified, err
}

func (v *verifier) compareKeys(ctx context.Context, progress func(keys int)) error {
	err := scanBoth(ctx, v.theirs, v.ours, func(keys []Key) error {
		v.Keys += int64(len(keys))
		progress(len(keys))
		if err := v.compare(ctx, keys); err != nil || len(v.suspects) < maxSuspects {
			return err
		}
		return v.resolve(ctx)
	})
	if err != nil {
		return err
	}
	return v.resolve(ctx)
}

func (k *keyspace) fingerprints(ctx context.Context, keys []Key, held bool) (all []fingerprint, err error) {
	err = k.read(ctx, keys, func(_ Key, v value) error {
		f, err := fingerprintOf(v, held, time.Now().UnixMilli())
		if all = append(all, f); errors.Is(err, transfer.ErrChanged) { // it becomes a suspect
			return nil
		}
		return err
	})
	return all, err
}

// compare reads keys on both sides, and adds or removes suspects.
func (v *verifier) compare(ctx context.Context, keys []Key) error {
	var theirs []fingerprint
	var reading errgroup.Group
	reading.Go(func() (err error) {
		theirs, err = v.theirs.fingerprints(ctx, keys, false)
		return err
	})
	ours, err := v.ours.fingerprints(ctx, keys, v.journal.Phase != "")
	err = cmp.Or(reading.Wait(), err)
	for i := 0; i < len(keys) && err == nil; i++ {
		s := cmp.Or(v.suspects[keys[i]], new(suspect))
		if v.suspects[keys[i]] = s; s.add(theirs[i], ours[i]) {
			delete(v.suspects, keys[i])
		}
	}
	return err
}

// add reports whether the sides are equal, or one has followed the other to a value that it has left since.
func (s *suspect) add(theirs, ours fingerprint) (equal bool) {
	like := func(a fingerprint) func(fingerprint) bool {
		return func(b fingerprint) bool { return a.differs(b) == "" }
	}
	last := len(s.ours) - 1
	if last >= 0 && like(theirs)(s.theirs[last]) && like(ours)(s.ours[last]) {
		s.quiet++
		return false
	}
	s.theirs, s.ours, s.quiet = append(s.theirs, theirs), append(s.ours, ours), 0
	return slices.ContainsFunc(s.theirs, like(ours)) || slices.ContainsFunc(s.ours, like(theirs))
}

// resolve judges all suspects.
func (v *verifier) resolve(ctx context.Context) error {
	for round := 1; len(v.suspects) > 0; round++ {
		if err := v.awaitCopy(ctx); err != nil {
			return err
		}
		keys := slices.SortedFunc(maps.Keys(v.suspects), func(a, b Key) int { return cmp.Or(a.DB-b.DB, cmp.Compare(a.Name, b.Name)) })
		if err := v.compare(ctx, keys); err != nil {
			return err
		}
		for _, key := range keys {
			switch s := v.suspects[key]; {
			case s != nil && s.quiet >= quietRounds:
				v.Differences++
				v.found(Finding{Key: key, How: s.theirs[len(s.theirs)-1].differs(s.ours[len(s.ours)-1])})
			case s != nil && round >= suspectRounds && s.quiet == 0:
				v.Busy++
				v.found(Finding{Key: key, Busy: true, How: "not compared, because it changes all the time"})
			default:
				continue
			}
			delete(v.suspects, key)
		}
	}
	return nil
}

// awaitCopy waits until the follower has the source's present offset, or else for a second.
func (v *verifier) awaitCopy(ctx context.Context) error {
	j := v.journal
	if j.Phase != replaying || j.Scans {
		tasks.Pause(ctx, 2*beat)
		return ctx.Err()
	}
	replication, err := v.theirs.replication(ctx)
	goal := replication.number("master_repl_offset")
	for moved, offset := time.Now(), j.Offset; err == nil && j.Phase == replaying && offset < goal; offset = j.Offset {
		if tasks.Pause(ctx, beat/10); time.Since(moved) > finishPatience {
			return fmt.Errorf("the cluster stays at offset %d, and Redis is at %d; run ringraft migrate follow", j.Offset, goal)
		}
		if err = j.load(ctx); j.Offset != offset {
			moved = time.Now()
		}
	}
	return err
}
