package tracking

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/transport/caller"
)

// maxDeaf is how long clients may keep what they have while the node cannot make sure that it has heard of all changes. Then they must drop
// everything.
const maxDeaf = 5 * time.Second

// feed is the caller.Listener of one group. The table's lock guards it.
type feed struct {
	table   *Table
	ctx     context.Context // ends under the table's lock, when the feed is removed
	stop    context.CancelFunc
	begun   chan struct{}  // closed once it has heard the group
	heard   *caller.Heard  // nil during a gap
	needed  time.Time      // when a client last needed it
	flushes map[int]uint64 // by database: the log index of the last flush that Flushed has told of
}

// beginLocked notes that all changes from a log index on will be heard.
func (f *feed) beginLocked(since uint64) {
	f.heard = caller.NewHeard(since)
	select {
	case <-f.begun:
	default:
		close(f.begun)
	}
}

// Hear ends a gap. Clients with BCAST may have filled their caches through other connections meanwhile, so they must drop them.
func (f *feed) Hear(group, since uint64) {
	x := f.table
	x.mu.Lock()
	f.beginLocked(since)
	told := invalidations{}
	for t := range x.clients {
		if t.hearsAllOf(group) && t.confirmed && f.ctx.Err() == nil {
			told[t] = nil
		}
	}
	x.tell(told)
}

// Confirm notes that a client relies on its invalidations from now on.
func (x *Table) Confirm(t *Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	t.confirmed = true
}

// Complete does nothing: nobody is told how old the values are.
func (f *feed) Complete(uint64, time.Time) {}

// Changed tells the clients of changes in a group.
func (f *feed) Changed(group uint64, events []op.Event) {
	x := f.table
	x.mu.Lock()
	if f.ctx.Err() != nil {
		x.mu.Unlock()
		return
	}
	told := invalidations{}
	for i := range events {
		e := &events[i]
		f.heard.Note(e)
		name := nameOf(e.Key)
		for _, t := range slices.Clone(x.keepers[string(e.Key)]) {
			if !t.keys[string(e.Key)].shows(e) && !t.holds(e) {
				x.forget(t, string(e.Key))
				told[t] = append(told[t], name)
			}
		}
		for t := range x.listeners(name) {
			if t.hearsAllOf(group) && t.user.Reads(e.Key) && !t.holds(e) {
				told[t] = append(told[t], name)
			}
		}
	}
	x.tell(told)
}

// Miss is called when changes of a group may have been missed. All clients must drop what they have.
func (f *feed) Miss(uint64) {
	x := f.table
	x.mu.Lock()
	if f.ctx.Err() != nil {
		x.mu.Unlock()
		return
	}
	f.heard = nil
	x.tell(x.dropAllLocked())
}

// Flushed is called for a flush whose events come late.
func (f *feed) Flushed(index uint64, databases []int) bool {
	x := f.table
	x.mu.Lock()
	if f.flushes == nil {
		f.flushes = map[int]uint64{}
	}
	for _, db := range databases {
		f.flushes[db] = index
	}
	x.tell(x.dropDatabasesLocked(databases))
	return true
}

// coversLocked reports whether no change and no flush has come after a read.
func (f *feed) coversLocked(read Read) bool {
	db, _ := database.Split(read.Key)
	return read.Index > f.flushes[db] && f.heard.Current(read.Key, read.Index, read.Version)
}

// flushed follows a flush by a client of this node.
func (x *Table) flushed(flushed database.Set) {
	x.mu.Lock()
	if db, single := flushed.Single(); single {
		x.tell(x.dropDatabasesLocked([]int{db}))
		return
	}
	x.tell(x.dropAllLocked())
}

// dropDatabasesLocked is dropAllLocked for the clients whose users have one of some databases.
func (x *Table) dropDatabasesLocked(databases []int) invalidations {
	told := invalidations{}
	for t := range x.clients {
		if (len(t.keys) > 0 || t.Broadcast) && slices.ContainsFunc(databases, t.uses) {
			told[t] = nil
			x.drop(t)
		}
	}
	return told
}

// uses also covers keys that the client has read as another user.
func (t *Client) uses(db int) bool { return t.user.UsesDatabase(db) || t.databases[db] }

// dropAllLocked forgets the keys of all clients, and returns the messages about that.
func (x *Table) dropAllLocked() invalidations {
	told := invalidations{}
	x.keepers = map[string][]*Client{}
	clear(x.keysInSlot[:])
	for t := range x.clients {
		if len(t.keys) > 0 || t.Broadcast {
			told[t] = nil
		}
		for key := range t.keys {
			t.hold(-keptCost - len(key))
		}
		t.keys = map[string]State{}
	}
	return told
}
