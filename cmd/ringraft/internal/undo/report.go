package undo

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file has what a plan tells of its keys.

// The actions of a [Change]. Only the first three write.
const (
	Restore  = "restore"
	Revert   = "revert"
	Delete   = "delete"
	Keep     = "keep"     // a live key stays, since only absent keys are written
	Expired  = "expired"  // an absent key would have expired by now
	Lock     = "lock"     // the live key is a lock, or the past one was and cannot come back
	Withhold = "withhold" // an absent key stays absent, since it may be a released lock
)

// Change is what an undo does to a key.
type Change struct {
	Action   string
	Database int
	Key      []byte // the name within the database
	Type     string // as Redis's TYPE tells it: of the past key, or else of the live one
}

// Entry is a change with its details.
type Entry struct {
	Change
	// Conflict says that the key was created again or changed. So it loses either its past contents or its live ones.
	Conflict             bool
	PastBytes, LiveBytes int64 // logical; 0 if the key is absent there
}

// The bounds of the samples of a [Report].
const (
	samplesPerAction = 5
	conflictSamples  = 10
)

// Report has the numbers of a plan, and examples. It names no unchanged keys.
type Report struct {
	Counts
	Conflicts int64 // the part of Reverted or Kept that is in the past too
	Newer     int64 // the part of Deleted or Kept that is not, or would have expired
	Withheld  int64 // the part of Locks that Scope.WithLocks would restore

	Samples         []Change // the first few of each action that writes
	ConflictSamples []Entry  // the most important ones first
	WithheldSamples []Change
	NativeNames     transfer.Names

	listing *tempfile.Spool // has all entries, or is nil
}

// add counts a key. It keeps no memory of it.
func (r *Report) add(e Entry) {
	count := r.counterOf(e.Action)
	*count++
	e.Key = append([]byte{}, e.Key...)
	switch e.Action {
	case Restore, Revert, Delete:
		if *count <= samplesPerAction {
			r.Samples = append(r.Samples, e.Change)
		}
	case Withhold:
		r.Withheld++
		if r.Withheld <= samplesPerAction {
			r.WithheldSamples = append(r.WithheldSamples, e.Change)
		}
	}
	switch {
	case e.Conflict:
		r.addConflict(e)
	case e.Action == Delete || e.Action == Keep:
		r.Newer++
	}
	if r.listing != nil {
		line, _ := json.Marshal(e) // never fails
		r.listing.Append(line)
	}
}

func (r *Report) counterOf(action string) *int64 {
	switch action {
	case Restore:
		return &r.Restored
	case Revert:
		return &r.Reverted
	case Delete:
		return &r.Deleted
	case Keep:
		return &r.Kept
	case Expired:
		return &r.Expired
	}
	return &r.Locks
}

func (r *Report) addConflict(e Entry) {
	r.Conflicts++
	place, _ := slices.BinarySearchFunc(r.ConflictSamples, e, byImportance)
	if place < conflictSamples {
		r.ConflictSamples = slices.Insert(r.ConflictSamples, place, e)
		r.ConflictSamples = r.ConflictSamples[:min(len(r.ConflictSamples), conflictSamples)]
	}
}

// byImportance puts the indexes of a job queue first, then its counters, then its many jobs.
func byImportance(a, b Entry) int {
	rank := func(e Entry) int { return slices.Index([]string{"string", "hash"}, e.Type) }
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.PastBytes, a.PastBytes), slices.Compare(a.Key, b.Key))
}

// Entries returns all keys but the unchanged ones, in any order. It returns none without [Options.List].
func (r *Report) Entries() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if r.listing == nil {
			return
		}
		lines := json.NewDecoder(bufio.NewReader(r.listing.Section(tempfile.Extent{Size: r.listing.Size()})))
		for {
			var e Entry
			err := lines.Decode(&e)
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(e, fmt.Errorf("reading the plan: %w", err))
				return
			}
			if !yield(e, nil) {
				return
			}
		}
	}
}
