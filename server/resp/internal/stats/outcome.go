package stats

import (
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// Every command is counted here, once, whichever way it has taken and however often the executor has run it.

// Reads counts the keys that a command has looked up for reading. As in Redis, a key that exists is a hit, whatever the reply is.
type Reads struct{ Hits, Misses int32 }

// Note adds a key.
func (r *Reads) Note(exists bool) {
	if exists {
		r.Hits++
	} else {
		r.Misses++
	}
}

// NoteResult adds the key of a read, unless its result does not tell whether the key exists.
func (r *Reads) NoteResult(res *op.Result) {
	switch {
	case res.Err == nil:
		r.Note(res.Version != 0)
	case res.Err.Field == op.FieldType:
		r.Note(true)
	case res.Err.Message == collection.ErrNoSuchKey.Error():
		r.Note(false)
	}
}

// Outcome describes one call of a command, or a burst of calls.
type Outcome struct {
	Reads
	Failure  error // the reply, if it is an error
	Rejected bool  // the command has not run

	Took       time.Duration // as the client has waited
	Share      time.Duration // the part of Took that no other command gets, see [Timing]
	Queued     bool          // its time is a part of that of EXEC
	Burst      int           // the number of calls, or 0 for a single one
	BurstBegun time.Time     // zero if the burst was not timed
}

// Count adds an outcome to the counters, and to the node's counts of its command. command is nil for an unknown one.
func (c *Counters) Count(command *usage.Counts, o *Outcome) {
	if c.node != nil {
		c.node.Count(command, o)
		command = c.ownCounts(command)
	}
	c.hits.Add(int64(o.Hits))
	c.misses.Add(int64(o.Misses))
	if o.Failure != nil {
		c.Errors.Add(o.Failure.Error())
		c.Refusals.Note(o.Failure.Error())
	}
	switch {
	case command == nil:
		return
	case o.Rejected:
		command.Rejected.Add(1)
		return
	case o.Burst > 0:
		command.AddBurst(o.Burst, o.BurstBegun)
	case o.Queued:
		command.Calls.Add(1)
	default:
		command.AddShared(o.Took, o.Share)
	}
	if o.Failure != nil {
		command.Failed.Add(1)
	}
}

// Hits returns how many of the keys that commands have read existed.
func (c *Counters) Hits() int64 { return c.hits.Load() }

// Misses returns how many did not.
func (c *Counters) Misses() int64 { return c.misses.Load() }
