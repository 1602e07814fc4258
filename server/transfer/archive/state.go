package archive

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// This file turns an instant into records, or into a backup. One group is in memory at a time.

// Select calls visit as raftfsm.Read does, for the keys of all groups that wanted accepts.
// It is not asked about pages, which go with their collection or string.
func (in *Instant) Select(ctx context.Context, wanted func(key []byte) bool, visit backup.Visitor) error {
	return in.eachGroup(ctx, func(p *replay) error {
		visit := backup.Shifted(clusterid.Hash(in.reader.Cluster), backup.Correction(p.state.Time(), in.ClusterTime()), visit)
		for slot := range uint16(op.Slots) {
			records, err := p.selectSlot(slot, wanted)
			if err == nil && len(records) > 0 {
				err = visit(slot, records)
			}
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
		}
		return nil
	})
}

// recordBytes is the memory for a reference to a record, and for a visitor's index of them.
const recordBytes = 320

// selectSlot refers to the memory of the state. It counts the records first, so that it can refuse too many.
func (p *replay) selectSlot(slot uint16, wanted func(key []byte) bool) ([]op.Adopted, error) {
	isPage := func(key []byte) bool { return op.KindOf(key) == op.PageKind }
	isWantedKey := func(key []byte) bool { return !isPage(key) && wanted(key) }
	owners := map[uint64]bool{}
	count := 0
	decoded := 0 // bytes of compressed strings
	p.state.Reads().SelectRecords(slot, isWantedKey, func(r op.Adopted) {
		count++
		if r.Stored != nil {
			decoded += len(r.Value)
		}
		id, paged := op.PagedID(r.Value)
		if paged && (r.Tree || op.KindOf(r.Key) == op.GhostKind) {
			owners[id] = true
		}
	})
	if count == 0 || p.damage != nil { // an undo would delete the keys behind a damaged one
		return nil, p.damage
	}
	isWantedPage := func(key []byte) bool { return isPage(key) && owners[op.PageOwner(key)] }
	if len(owners) > 0 {
		p.state.Reads().SelectRecords(slot, isWantedPage, func(op.Adopted) { count++ })
	}
	if err := p.reader.Guard.Reserve(int64(count)*recordBytes + int64(decoded)); err != nil {
		return nil, fmt.Errorf("slot %d has %d keys and pages to compare: %w", slot, count, err)
	}
	records := make([]op.Adopted, 0, count)
	isWanted := func(key []byte) bool { return isWantedPage(key) || isWantedKey(key) }
	p.state.Reads().SelectRecords(slot, isWanted, func(r op.Adopted) { records = append(records, r) })
	slices.SortFunc(records, func(a, b op.Adopted) int { return cmp.Compare(a.Version, b.Version) })
	return records, nil
}

// Configuration returns the users, settings and rules, for [Instant.WriteBackup].
func (in *Instant) Configuration(ctx context.Context) ([]byte, error) {
	c, err := in.reader.readConfig(ctx, in.point)
	return c.Configuration, err
}

// partBytes is the length of the parts of a backup.
const partBytes = 256 << 10

// WriteBackup writes an ordinary backup. configuration may be nil.
func (in *Instant) WriteBackup(ctx context.Context, out io.Writer, configuration []byte) error {
	w, err := backup.NewWriter(out)
	if err != nil {
		return err
	}
	offset := in.reader.calendar.newest().Wall // deadlines have moved with each step since
	saved := clusterop.Saved{Cluster: in.reader.Cluster, Time: in.ClusterTime() + offset, WallOffset: offset}
	if len(configuration) <= clusterop.MaxConfig {
		saved.Config = configuration
	}
	for _, t := range in.targets {
		saved.Groups = append(saved.Groups, clusterop.SavedGroup{Group: t.Group})
	}
	if err := w.Begin(saved); err != nil {
		return err
	}
	return in.eachGroup(ctx, func(p *replay) error {
		parts := bufio.NewWriterSize(partWriter{w, ctx.Err}, partBytes)
		if err := writeSnapshot(p.state, parts); err != nil {
			return err
		}
		if err := parts.Flush(); err != nil {
			return err
		}
		return w.WritePart(nil)
	})
}

type partWriter struct {
	backup      *backup.Writer
	interrupted func() error
}

func (w partWriter) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, partBytes) {
		if err := w.backup.WritePart(part); err != nil {
			return 0, err
		}
	}
	return len(b), w.interrupted()
}

func writeSnapshot(state *raftfsm.FSM, out io.Writer) error {
	snapshot, err := state.Snapshots().Capture()
	if err != nil {
		return err
	}
	defer snapshot.Release()
	return snapshot.Persist(plainSink{out})
}

type plainSink struct{ io.Writer }

func (plainSink) ID() string    { return "" }
func (plainSink) Cancel() error { return nil }
func (plainSink) Close() error  { return nil }

func (in *Instant) eachGroup(ctx context.Context, use func(*replay) error) error {
	for _, t := range in.targets {
		p, err := in.load(ctx, t)
		if err != nil {
			return err
		}
		err = use(p)
		p.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// load returns the state of a target. If an object is damaged, an older base or an overlapping segment may take its place.
func (in *Instant) load(ctx context.Context, t target) (*replay, error) {
	r := in.reader
	var damage error
	for {
		ch := r.catalog.chainTo(t)
		if ch == nil || r.damage.objects[in.point.name()] {
			return nil, r.refuse(in.Time, damage)
		}
		p, err := in.replay(ctx, ch, t)
		damaged := r.damage.noteError(err)
		if !damaged {
			return p, err
		}
		damage = err
		if err := r.listAll(ctx); err != nil {
			return nil, err
		}
	}
}

func (in *Instant) replay(ctx context.Context, ch *chain, t target) (*replay, error) {
	base, segments := ch.route(t.bound)
	in.reader.plan(base, segments)
	p, err := in.reader.newReplay(ctx, base)
	if err != nil {
		return nil, err
	}
	if err := in.advance(ctx, p, segments, t); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (in *Instant) advance(ctx context.Context, p *replay, segments []Segment, t target) error {
	if err := p.advance(ctx, segments, t.bound, nil); err != nil {
		return err
	}
	if err := p.compare(in.point.name(), t.digest); err != nil {
		return err
	}
	if t.extra != nil {
		if err := p.apply(logEntry{t.index + 1, t.extra}); err != nil {
			return err
		}
	}
	return p.reopenSlots()
}
