package archive

import (
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// This file finds the changes of a key in each entry. The feed has them, with short strings. Other values come from the state behind the
// entry. So do a flush and a restore, which have no events.

// The events of a [Change], besides those of op.Why.
const (
	eventExists = "exists" // at the beginning, or after a gap
	eventAbsent = "absent" // the same
	EventGap    = "gap"    // the archive lacks the changes until the next one
)

// Change is something that has happened to a key.
type Change struct {
	Time     int64 // in ms since the Unix epoch
	Event    string
	Version  uint64
	Deadline int64
	// Content is a string, or the first elements of a collection. It is nil if the key is absent, or if a collection or a long string
	// has changed again in the same entry.
	Content *rdb.Part
	// Difference has what has changed in a collection since the last Content. It is nil for a new collection, and after a very large change.
	Difference *collection.Difference
}

// errMoved means that a split has given the key to another group.
var errMoved = errors.New("the key has moved")

// keyWatch follows a key through replays.
type keyWatch struct {
	key         []byte
	slot        uint16
	since       int64
	calendar    calendar
	guard       *headroom.Guard // may be nil
	stringBytes int             // of a string that are read
	visit       func(Change) error

	cursor op.Cursor     // zero until the present replay has served the key
	time   int64         // of the last look
	clock  op.GroupClock // then
	last   Change
	before lastLook
	exists bool
	begun  bool // the state at since is reported
}

// look reports what the last entry has done to the key.
func (w *keyWatch) look(state *raftfsm.FSM) error {
	if logTimeOf(state) < w.time {
		return nil // timelines overlap
	}
	res, _ := state.Reads().ReadInto(nil, op.Stat{Key: w.key}, 0, nil)
	if res.Err != nil {
		line := state.Lineage()
		if line.Open || line.Follows != 0 {
			return nil
		}
		return errMoved
	}
	w.time, w.clock = state.Clock()
	first := w.cursor == op.Cursor{}
	if err := w.reportExpiry(); err != nil {
		return err
	}
	if err := w.reportEvents(state); err != nil {
		return err
	}
	unchanged := res.Found == w.exists && (!res.Found || res.Version == w.last.Version)
	known := unchanged && w.last.Event != EventGap
	if known && !first {
		return nil
	}
	w.before = lastLook{} // a restore does not tell which pages it has replaced
	c, err := w.read(state)
	if err != nil || known {
		return err
	}
	c.Event = eventOfState(res.Found, first)
	return w.report(c)
}

func eventOfState(found, first bool) string {
	switch {
	case found && first:
		return eventExists
	case found:
		return op.WhySet.String()
	case first:
		return eventAbsent
	}
	return op.WhyDeleted.String()
}

// reportExpiry tells the deadline. The record is removed some time later.
func (w *keyWatch) reportExpiry() error {
	deadline := timeshift.Add(w.last.Deadline, w.clock.LogOffset)
	if !w.exists || deadline == 0 || deadline > w.time {
		return nil
	}
	return w.report(Change{Time: deadline, Event: op.WhyExpired.String()})
}

func (w *keyWatch) reportEvents(state *raftfsm.FSM) error {
	for more := true; more; {
		var found op.Events
		w.view(state, func(v op.View) { found = v.Events(op.Follow{Key: w.key, From: w.cursor, Limit: op.MaxKeys}) })
		w.cursor = found.Next
		more = found.More
		events, err := op.DecodeEvents(found.Encoded)
		for i := 0; i < len(events) && err == nil; i++ {
			err = w.reportEvent(state, events[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *keyWatch) reportEvent(state *raftfsm.FSM, e op.Event) error {
	c := Change{Time: w.time, Event: e.Why.String(), Version: e.Version, Deadline: timeshift.Add(e.Deadline, -w.clock.WallOffset)}
	switch {
	case e.Why.Removes() && !w.exists:
		return nil // it was flushed, or has expired
	case e.Why.Removes():
		c.Version = 0
	case e.Why == op.WhyTTL && w.last.Content != nil:
		c.Content = w.last.Content
	case e.Why == op.WhySet && !e.Large:
		c.Content = &rdb.Part{Type: rdb.String, Value: e.Value}
		w.before = lastLook{}
	case w.versionIn(state) == e.Version:
		now, err := w.read(state)
		if err != nil {
			return err
		}
		c.Content = now.Content
		c.Difference = now.Difference
	}
	return w.report(c)
}

// report notes a change, and passes it on if it is after since.
func (w *keyWatch) report(c Change) error {
	if c.Time > w.since {
		if err := w.begin(); err != nil {
			return err
		}
		if err := w.show(c); err != nil {
			return err
		}
	}
	w.last = c
	w.last.Difference = nil
	w.exists = c.Version != 0
	if !w.exists {
		w.before = lastLook{}
	}
	return nil
}

// begin reports the state at since, once.
func (w *keyWatch) begin() error {
	if w.begun {
		return nil
	}
	w.begun = true
	c := w.last
	c.Time = w.since
	c.Event = eventOfState(w.exists, true)
	return w.show(c)
}

// show passes a change on in wall time. Until then it has log time, and its deadline has group time.
func (w *keyWatch) show(c Change) error {
	c.Time = w.calendar.wallTime(c.Time)
	groupTime := w.time - w.clock.LogOffset
	c.Deadline = timeshift.Add(c.Deadline, w.calendar.wallTime(w.time)-groupTime)
	return w.visit(c)
}

// viewRead is a read of a key that runs a function.
type viewRead struct {
	op.Stat
	use func(op.View)
}

func (r viewRead) Read(v op.View) op.Result {
	r.use(v)
	return op.Result{}
}

func (w *keyWatch) view(state *raftfsm.FSM, use func(op.View)) {
	state.Reads().ReadInto(nil, viewRead{op.Stat{Key: w.key}, use}, 0, nil)
}

func (w *keyWatch) versionIn(state *raftfsm.FSM) uint64 {
	res, _ := state.Reads().ReadInto(nil, op.Stat{Key: w.key}, 0, nil)
	return res.Version
}

// copiesOfValue is how often a value may be in memory until it is printed. JSON has up to six bytes for one.
const copiesOfValue = 8

// read returns the key's state, without an event. It begins the next comparison.
func (w *keyWatch) read(state *raftfsm.FSM) (c Change, err error) {
	var record op.Record
	var found bool
	w.view(state, func(v op.View) {
		record, found = v.Lookup(w.key)
		switch {
		case !found:
		case record.IsPagedString() || !record.Tree:
			c.Content, err = w.readString(v, record)
		default:
			c.Difference, err = w.compare(v, record)
		}
		w.before = newLastLook(w.slot, record, w.guard.Buffer(mostEarlierBytes))
	})
	c.Time = w.time
	c.Version = record.Version
	c.Deadline = record.Deadline
	if err == nil && found && c.Content == nil {
		c.Content, err = w.firstElements(state)
	}
	return c, err
}

func (w *keyWatch) readString(v op.View, record op.Record) (*rdb.Part, error) {
	length := min(record.Length(), w.stringBytes)
	if err := w.guard.Reserve(copiesOfValue * int64(length)); err != nil {
		return nil, fmt.Errorf("the value has %d bytes: %w", length, err)
	}
	value := make([]byte, length)
	if record.IsPagedString() {
		op.ReadString(v, w.key, record, 0, value)
	} else {
		copy(value, record.Value)
	}
	return &rdb.Part{Type: rdb.String, Value: value}, nil
}

func (w *keyWatch) compare(v op.View, record op.Record) (*collection.Difference, error) {
	largest := max(len(record.Value), w.before.largestPage(v))
	if err := w.guard.Reserve(copiesOfValue * int64(largest)); err != nil {
		return nil, fmt.Errorf("an element has about %d bytes: %w", largest, err)
	}
	return w.before.difference(v, w.key, w.clock.WallOffset), nil
}

func (w *keyWatch) firstElements(state *raftfsm.FSM) (first *rdb.Part, err error) {
	wallNow := func() int64 { return state.Time() + w.clock.WallOffset }
	source := transfer.CollectionAt(w.key, wallNow, func(o op.Elements) op.Result {
		res, _ := state.Reads().ReadInto(nil, o, 0, nil)
		return res
	})
	enough := errors.New("one part is enough")
	err = source.Read(rdb.Part{}, func(p *rdb.Part) error {
		first = p
		return enough
	})
	if errors.Is(err, enough) {
		return first, nil
	}
	return nil, err
}
