package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

const (
	// solePeriod is the time between two segments of a cluster's only group. It bounds what is lost with all nodes.
	solePeriod = 2 * time.Second
	// groupPeriod is that of other groups. Their entries can only be restored with the next point, which hurries them.
	groupPeriod = 10 * time.Second
	// retryPause follows each failure.
	retryPause = time.Second
	// mostCommands ends a segment that compresses well, in bytes. A reader has whole segments in memory.
	mostCommands = 32 << 20
)

// logUploader uploads a group's log during one term of its leader.
type logUploader struct{ *replica }

func (u *logUploader) run(ctx context.Context) {
	task := fmt.Sprintf("the log of group %d", u.log.Group())
	defer u.health.report(ctx, task, nil)
	defer u.pending.Store(0)
	complete := u.cluster.Now() // the store has all entries up to then
	for hurried := true; ctx.Err() == nil; {
		period := groupPeriod
		if u.log.Sole() {
			period = solePeriod
		}
		next := time.Now().Add(period)
		began := u.cluster.Now()
		if u.current().End.Index < u.lastApplied().Index {
			u.pending.Store(complete)
		}
		err := u.catchUp(ctx, hurried)
		if errors.Is(err, archive.ErrNoArchive) {
			err = nil // the coordinator creates it, or reports that this node does not see it
		}
		u.health.report(ctx, task, err)
		if err != nil {
			tasks.Pause(ctx, retryPause)
			continue
		}
		complete = began
		u.pending.Store(0)
		u.awaitUpload(ctx, next)
		hurried = time.Now().Before(next)
	}
}

// awaitUpload waits until the next upload is due, somebody needs it, or the log may soon drop its entries.
func (u *logUploader) awaitUpload(ctx context.Context, due time.Time) {
	timer := time.NewTimer(time.Until(due))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-u.hurry:
	case <-u.log.DiskPressure():
	case <-ctx.Done():
	}
}

// catchUp uploads all that is applied now. Without new entries, it asks the store only if the coordinator is waiting.
func (u *logUploader) catchUp(ctx context.Context, hurried bool) error {
	release, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	now := u.logTime()
	last := u.lastApplied()
	if u.current().End.Index == last.Index && !hurried {
		return nil
	}
	store, err := u.open(ctx)
	if err != nil {
		return err
	}
	if p := u.current(); p.Archive != store.ID || !u.continues(p.End) {
		err = u.resume(ctx, store)
	}
	for err == nil && u.current().End.Index < last.Index {
		err = u.putSegment(ctx, store, last)
	}
	if err == nil && last.Sole && u.health.newest() != 0 { // nothing before the first point is offered
		u.health.noteRestorable(now)
	}
	return err
}

// extend is catchUp for a replica that may not lead. It begins no timeline.
func (u *logUploader) extend(ctx context.Context) error {
	release, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	p, last := u.current(), u.lastApplied()
	if p.Archive == "" || p.End.Index >= last.Index {
		return nil
	}
	store, err := u.open(ctx)
	if err != nil {
		return err
	}
	if p.Archive != store.ID || !u.continues(p.End) {
		return errors.New("the archive needs a new base")
	}
	for err == nil && u.current().End.Index < last.Index {
		err = u.putSegment(ctx, store, last)
	}
	return err
}

// extendTo is extend, once the replica has applied an index.
func (u *logUploader) extendTo(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for u.lastApplied().Index < index {
		if !tasks.Pause(ctx, pollPause) {
			return ctx.Err()
		}
	}
	return u.extend(ctx)
}

func (u *logUploader) takeTurn(ctx context.Context) (release func(), err error) {
	select {
	case u.turn <- struct{}{}:
		return func() { <-u.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (u *logUploader) lastApplied() archive.SegmentEnd {
	index, digest := u.log.Applied()
	return archive.SegmentEnd{Index: index, Digest: digest, Sole: u.log.Sole()}
}

// continues reports whether the log here goes on from a position.
func (u *logUploader) continues(end archive.Position) bool {
	fingerprint, err := u.log.Fingerprint(end.Index)
	return err == nil && fingerprint == end.Fingerprint
}

// resume finds the end of the group's newest timeline, or begins another.
func (u *logUploader) resume(ctx context.Context, store *archive.Archive) error {
	timeline := archive.Timeline{Group: u.log.Group(), Began: u.logTime()}
	tail, err := u.bridgedTail(ctx, store)
	if err != nil {
		return err
	}
	if tail == nil {
		return u.begin(ctx, store, timeline)
	}
	if u.continues(tail.End) {
		u.update(func(p *progress) { *p = progressOf(store, tail) })
		return nil
	}
	timeline.Began = max(timeline.Began, tail.End.Began+1)
	if err := u.begin(ctx, store, timeline); err != nil {
		return err
	}
	u.update(func(p *progress) { p.Gap = timeline.Began })
	u.health.noteGap(timeline.Group, timeline.Began)
	return nil
}

// tail returns the end of the group's newest timeline, or nil.
func (u *logUploader) tail(ctx context.Context, store *archive.Archive) (*archive.Tail, error) {
	tail, err := store.Tail(ctx, u.log.Group())
	if err != nil {
		return nil, err
	}
	return tail, u.log.Confirm(ctx) // a later leader may have uploaded entries that are not here
}

// bridgedTail is tail, after other replicas have uploaded the entries that this one lacks. A leader that has just got a snapshot has
// none before it.
func (u *logUploader) bridgedTail(ctx context.Context, store *archive.Archive) (*archive.Tail, error) {
	tail, err := u.tail(ctx, store)
	placed, _ := u.cluster.Map().Group(u.log.Group())
	for _, other := range placed.Replicas {
		for helps := other.Node != u.cfg.Node; helps && err == nil && tail != nil && !u.continues(tail.End); {
			before := tail.End.Index
			_, _ = u.ask(ctx, other.Node, call{Group: placed.ID, Extend: u.lastApplied().Index}) // the store shows how far it got
			tail, err = u.tail(ctx, store)
			helps = tail != nil && tail.End.Index > before
		}
	}
	return tail, err
}

func progressOf(store *archive.Archive, tail *archive.Tail) progress {
	p := progress{Archive: store.ID, End: tail.End, First: tail.First, Base: tail.Base.Position}
	if tail.AfterGap {
		p.Gap = tail.End.Began
	}
	for _, s := range tail.Segments {
		p.Replay += replayCost(s)
	}
	return p
}

// begin starts a timeline with the newest snapshot. The log has all entries behind that.
func (u *logUploader) begin(ctx context.Context, store *archive.Archive, timeline archive.Timeline) error {
	u.update(func(p *progress) { *p = progress{} })
	base, err := u.putBase(ctx, store, timeline, func(index uint64) error {
		u.log.Retain(index)
		return nil
	})
	if err != nil {
		return err
	}
	u.update(func(p *progress) { *p = progress{Archive: store.ID, End: base, First: base.Index, Base: base} })
	return nil
}

// putSegment uploads the next entries, at most up to last.
func (u *logUploader) putSegment(ctx context.Context, store *archive.Archive, last archive.SegmentEnd) error {
	var w *archive.SegmentWriter
	select {
	case w = <-u.writers:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() {
		w.Shrink(4 * u.segmentBytes)
		u.writers <- w
	}()
	after := u.current().End
	if err := w.Begin(store, after); err != nil {
		return err
	}
	end, err := u.fill(w, after.Index, last)
	if err != nil {
		return err
	}
	segment, size, err := w.Put(ctx, end)
	if err != nil {
		return err
	}
	u.health.noteUpload(size)
	u.update(func(p *progress) {
		p.End = segment.Position
		p.Replay += replayCost(segment)
	})
	return nil
}

// fill adds entries until the segment is full or has reached end, and returns its real end. A long entry always ends it.
func (u *logUploader) fill(w *archive.SegmentWriter, after uint64, end archive.SegmentEnd) (archive.SegmentEnd, error) {
	var failure error
	var commands int
	flushes, remembered := u.log.Flushes(after)
	err := u.log.Entries(after, func(index uint64, command []byte, rest *io.LimitedReader) bool {
		if index > end.Index {
			return false
		}
		searched := index <= remembered // the replica has loaded a snapshot since, and does not know its flushes
		long := lengthOf(command, rest) > 2*u.segmentBytes
		if rest != nil && (!long || searched || !hasWholeHead(command)) {
			command, failure = readWhole(command, rest)
			rest = nil
		}
		switch {
		case failure != nil:
			return false
		case long:
			failure = w.AddLast(index, command, rest)
		default:
			failure = w.Add(index, command)
		}
		if searched {
			flushes = append(archive.FlushesIn(index, command), flushes...)
		}
		for ; len(flushes) > 0 && flushes[0].Index == index; flushes = flushes[1:] {
			w.AddFlush(flushes[0])
		}
		commands += len(command)
		full := long || w.Size() >= u.segmentBytes || commands >= mostCommands
		if full && index < end.Index {
			end.Index = index
			end.Digest = u.log.DigestAt(index)
		}
		return failure == nil && index < end.Index
	})
	if err := cmp.Or(err, failure); err != nil {
		return end, err
	}
	end.Fingerprint, err = u.log.Fingerprint(end.Index)
	return end, err
}

// lengthOf returns the bytes of a command. rest may be nil.
func lengthOf(first []byte, rest *io.LimitedReader) int {
	if rest == nil {
		return len(first)
	}
	return len(first) + int(rest.N)
}

// hasWholeHead reports whether the first bytes of an entry reach its commands. Long touches can stand before them.
func hasWholeHead(first []byte) bool {
	_, err := opcodec.DecodeEntry(first)
	return err == nil
}

func readWhole(first []byte, rest *io.LimitedReader) ([]byte, error) {
	command := make([]byte, lengthOf(first, rest))
	copy(command, first)
	_, err := io.ReadFull(rest, command[len(first):])
	return command, err
}
