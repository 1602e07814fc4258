package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/changefeed"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

// ErrGone means that the cluster no longer has all events after a cursor. Read the keys again, and watch from now on. It
// also matches ErrRefused.
var ErrGone = fmt.Errorf("the events are gone: %w", op.ErrRefused)

// Event is a change of a key.
type Event struct {
	Key string
	// Why is "set", "ttl", "deleted", "expired" or "evicted". After the last three, the key does not exist.
	Why string
	// Value is the new value, with its version, and the time to live that it had then. The bytes are nil unless Why is
	// "set". They are nil, too, if Large is true: the value has more than 1 KiB, or is a hash, list or the like.
	Value Value
	Large bool

	watch *watch
}

// Cursor returns the position after this event, for [WatchFrom]. Call it before the next event.
func (e Event) Cursor() string { return e.watch.cursor() }

// More reports whether the next event has already arrived. Use it to forward events in batches. Call it before the
// next event.
func (e Event) More() bool { return e.watch.pending > 0 }

// WatchOption is an option of a watch.
type WatchOption func(*watch)

// WatchPrefix watches all keys that start with the given one.
func WatchPrefix() WatchOption { return func(w *watch) { w.prefix = true } }

// WatchFrom resumes a watch after the event with this [Event.Cursor].
func WatchFrom(cursor string) WatchOption { return func(w *watch) { w.from = cursor } }

// WatchAfter begins after a version of the key. If the key has changed since, the first event has what it holds now.
// A change during the start of the watch may come twice. The key must not have a collection.
func WatchAfter(version uint64) WatchOption {
	return func(w *watch) { w.after, w.versioned = version, true }
}

// WatchMemory reports the memory of the events that have come and were not given out yet. f gets each change of it, in bytes. It may be
// called from several goroutines at once, but not after the end of the watch.
func WatchMemory(f func(bytes int)) WatchOption { return func(w *watch) { w.hold = f } }

// Watch ranges over the changes of a key, from shortly after the start of the loop. To miss nothing after a read,
// first get a cursor from [Client.WatchBatch] with wait 0. Then read, and watch with [WatchFrom]. No change is
// missing, and those of one key are in order. An error is the last element. When ctx ends, that is its error. The
// error is [ErrGone] if the cluster no longer has the next events. It is [ErrUnavailable] if no node answers for 15 s.
// Then watch again, with [WatchFrom].
func (c *Client) Watch(ctx context.Context, key string, opts ...WatchOption) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w, err := c.newWatch(ctx, key, opts)
		if err == nil {
			err = w.run(ctx, yield)
		}
		if err != nil {
			yield(Event{watch: w}, err) // an HTTP stream ends with this cursor
		}
	}
}

// presentWait is how long to wait for events that have happened already.
const presentWait = 50 * time.Millisecond

// WatchBatch returns up to limit changes, and the cursor after them. It waits up to wait for the first change, and may
// return none. Pass the returned cursor to [WatchFrom] in the next call, not an [Event.Cursor].
func (c *Client) WatchBatch(ctx context.Context, key string, limit int, wait time.Duration, opts ...WatchOption) (events []Event, cursor string, err error) {
	w, err := c.newWatch(ctx, key, opts)
	if err != nil {
		return nil, "", err
	}
	if wait == 0 && w.from == "" && w.missed == nil {
		return nil, w.cursor(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(wait, presentWait))
	defer cancel()
	err = w.run(ctx, func(e Event, _ error) bool {
		events = append(events, e)
		return len(events) < limit && w.pending > 0
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return events, w.cursor(), err
}

// watch follows a key, or the keys with a prefix in all groups.
type watch struct {
	client    *Client
	key       string
	prefix    bool
	from      string
	after     uint64
	versioned bool
	missed    *Event // what a watch after a version has missed
	hold      func(bytes int)

	at          map[uint64]op.Cursor // by group: behind the last event that was given out
	first, last uint16               // the slots of the keys
	pending     int                  // events that have come and were not given out
	settled     uint64               // the epoch of the map whose groups are all followed, or 0
	followers   sync.WaitGroup       // of followGroup
}

// position is what the text of a cursor has.
type position struct {
	Cluster string   `codec:"c"`
	At      []uint64 `codec:"a"` // group, index and number, of each group
}

const (
	cursorPrefix = "ringraft-cursor."
	maxCursor    = 1 << 17
)

func (w *watch) cursor() string {
	p := position{Cluster: w.client.caller.Cluster()}
	for _, group := range slices.Sorted(maps.Keys(w.at)) {
		p.At = append(p.At, group, w.at[group].Index, w.at[group].Number)
	}
	return sealed.Seal(cursorPrefix, p)
}

func (c *Client) newWatch(ctx context.Context, key string, opts []WatchOption) (*watch, error) {
	w := &watch{client: c, key: key, at: map[uint64]op.Cursor{}, hold: func(int) {}}
	for _, opt := range opts {
		opt(w)
	}
	switch {
	case w.versioned && (w.prefix || w.from != ""):
		return w, op.Invalid("after", "belongs to the watch of one key, without a cursor")
	case !w.prefix:
		w.first = c.slotHash().SlotOf([]byte(key))
		w.last = w.first
	default:
		at, last, _ := c.caller.ScanRange(key, "") // only a cursor can be wrong
		w.first, _, _ = op.SplitCursor(at)
		w.last = last
	}
	return w, w.start(ctx)
}

// groups returns the groups of the keys, each with one of its slots. Do not change the map.
func (w *watch) groups() map[uint64]uint16 {
	if w.first == w.last {
		return map[uint64]uint16{w.client.caller.Map().GroupOf(w.first): w.first}
	}
	return w.client.caller.GroupSlots() // a prefix is in one slot or in all
}

// start finds the cursors to begin from.
func (w *watch) start(ctx context.Context) error {
	if w.from != "" {
		var at position
		if err := sealed.Unseal("from", cursorPrefix, w.from, maxCursor, &at); err != nil {
			return err
		}
		if at.Cluster != w.client.caller.Cluster() {
			return op.Invalid("from", "is a cursor of another cluster")
		}
		for ; len(at.At) >= 3; at.At = at.At[3:] {
			w.at[at.At[0]] = op.Cursor{Index: at.At[1], Number: at.At[2]}
		}
		for group := range w.groups() {
			if w.ancestor(group) == 0 {
				return op.Invalid("from", "is the cursor of another watch")
			}
		}
		return nil
	}
	for group := range w.groups() {
		page, err := w.read(ctx, group, op.Cursor{}, 0)
		if err != nil {
			return err
		}
		w.at[group] = page.Next
	}
	if w.versioned {
		return w.startAfter(ctx)
	}
	return nil
}

// startAfter reads the key, and begins behind what that has shown. If it was news, that is the first event.
func (w *watch) startAfter(ctx context.Context) error {
	res, err := w.client.do(ctx, op.Get{Key: []byte(w.key)}, Fresh)
	if err != nil {
		return err
	}
	for group, present := range w.at { // the read may show only a part of an entry that was not complete before
		w.at[group] = op.Cursor{Index: max(present.Index, res.Index)}
	}
	switch {
	case !res.Found && w.after > 0:
		w.missed = &Event{Key: w.key, Why: op.WhyDeleted.String(), watch: w}
	case res.Version > w.after:
		w.missed, w.after = &Event{Key: w.key, Why: op.WhySet.String(), Value: newAnswer(res).Value, watch: w}, res.Version
	}
	return nil
}

// read asks a group for the events after a cursor.
func (w *watch) read(ctx context.Context, group uint64, from op.Cursor, wait int64) (changefeed.Page, error) {
	level := Local
	if from == (op.Cursor{}) {
		level = Linearizable // a replica that is behind would begin too early
	}
	o := op.Follow{OnSlot: w.first, Key: []byte(w.key), Prefix: w.prefix, From: from, Limit: op.MaxKeys, Wait: wait}
	if w.first == w.last { // the cursor of one slot is good in whatever group has it
		res, err := w.client.do(ctx, o, level)
		if err != nil {
			return changefeed.Page{}, err
		}
		return changefeed.PageOf(res)
	}
	res := w.client.caller.Follow(ctx, group, o, w.client.options(level))
	if res.Err != nil {
		return changefeed.Page{}, failure(res.Err)
	}
	return changefeed.PageOf(res)
}

// batch is what one group had to tell.
type batch struct {
	group  uint64
	events []op.Event
	next   op.Cursor
	size   int // bytes of memory
	err    error
}

// eventCost is the memory of an event in bytes, without its encoding.
const eventCost = 128

func (w *watch) run(ctx context.Context, yield func(Event, error) bool) error {
	if w.missed != nil && !yield(*w.missed, nil) {
		return nil
	}
	defer w.followers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	batches := make(chan batch)
	following := map[uint64]bool{}
	for {
		w.followNew(ctx, following, batches)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case b := <-batches:
			if b.err != nil {
				return b.err
			}
			if !w.give(b, yield) {
				return nil
			}
		}
	}
}

// give gives out the events of a batch. It reports whether the caller wants more.
func (w *watch) give(b batch, yield func(Event, error) bool) bool {
	defer w.hold(-b.size)
	for i := range b.events {
		e := &b.events[i]
		w.at[b.group] = op.Cursor{Index: e.At.Index, Number: e.At.Number + 1}
		w.pending = len(b.events) - i - 1
		if e.Version != 0 && e.Version <= w.after {
			continue
		}
		w.after = 0 // after an expiry, the caller needs all that follows
		if !yield(w.event(e), nil) {
			return false
		}
	}
	w.at[b.group] = b.next
	return true
}

// ancestor returns the group itself, or the nearest one from which it was made, that has a cursor, or 0.
func (w *watch) ancestor(group uint64) uint64 {
	for m := w.client.caller.Map(); group != 0 && w.at[group] == (op.Cursor{}); {
		g, _ := m.Group(group)
		group = g.Parent
	}
	return group
}

// followNew follows the groups that are not followed yet: at first all, later those that were made from another one. Such a
// group has the events after those of the other one, up to the index at which it was made.
func (w *watch) followNew(ctx context.Context, following map[uint64]bool, batches chan<- batch) {
	m := w.client.caller.Map()
	one := w.first == w.last // the cursor of one slot is good in all groups that the slot comes to
	if one && len(following) > 0 || m.Epoch == w.settled {
		return
	}
	w.settled = m.Epoch
	for group := range w.groups() {
		from := w.ancestor(group)
		if from != group && !one {
			child, _ := m.Group(group)
			if from != child.Parent || w.at[from].Index <= child.Since {
				w.settled = 0
				continue // not yet
			}
			w.at[group] = op.Cursor{Index: child.Since + 1}
			from = group
		}
		if !following[from] {
			following[from] = true
			at := w.at[from]
			w.followers.Go(func() { w.followGroup(ctx, from, at, batches) })
		}
	}
}

// silence is how long a watch tries to reach a cluster that does not answer. Whoever waits for a lock tries for so much longer than the
// lease of its place lasts.
const silence = 15 * time.Second

// gonePatience is how many replicas to ask before events count as gone.
const gonePatience = 6

// gather is the pause after an answer with events of one group. So in a busy group, many events share an
// answer, and a watch costs the cluster little. After a pause, an event comes at once.
const gather = 10 * time.Millisecond

// followGroup sends what happens in a group, until ctx ends or something fails.
func (w *watch) followGroup(ctx context.Context, group uint64, from op.Cursor, batches chan<- batch) {
	err := changefeed.Follow(ctx, changefeed.Config{
		From: from,
		Read: func(ctx context.Context, at changefeed.Attempt) (changefeed.Page, error) {
			ctx, cancel := context.WithTimeout(ctx, 4*op.MaxWait*time.Millisecond)
			defer cancel()
			return w.read(ctx, group, at.From, op.MaxWait)
		},
		Handle: func(ctx context.Context, _ changefeed.Attempt, page changefeed.Page) error {
			return w.send(ctx, group, page, batches)
		},
		OnGap:      changefeed.StopAtGap,
		GapRetries: gonePatience,
		Failed:     func(_ changefeed.Attempt, err error) bool { return errors.Is(err, ErrUnavailable) },
		Pause:      w.client.caller.Pause,
		MaxOutage:  silence,
	})
	if err == nil {
		return
	}
	if errors.Is(err, changefeed.ErrGap) {
		err = ErrGone
	}
	select {
	case batches <- batch{group: group, err: err}:
	case <-ctx.Done():
	}
}

// send passes a page to the goroutine of the watch, and lets the next events gather.
func (w *watch) send(ctx context.Context, group uint64, page changefeed.Page, batches chan<- batch) error {
	b := batch{group: group, events: page.Events, next: page.Next, size: page.Bytes + eventCost*len(page.Events)}
	w.hold(b.size)
	select {
	case batches <- b:
	case <-ctx.Done():
		w.hold(-b.size)
		return ctx.Err()
	}
	if page.More || len(page.Events) > 0 {
		w.client.caller.Sleep(ctx, gather)
		w.client.caller.PaceWatch(ctx)
	}
	return nil
}

func (w *watch) event(e *op.Event) Event {
	out := Event{Key: string(e.Key), Why: e.Why.String(), Large: e.Large, watch: w}
	out.Value = Value{Bytes: e.Value, Version: e.Version}
	if e.Deadline != 0 {
		out.Value.TTL = max(time.UnixMilli(e.Deadline).Sub(w.client.caller.Now()).Truncate(time.Millisecond), time.Millisecond)
	}
	return out
}
