package archive

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/backup"
	"github.com/ringraft/ringraft/internal/clusterid"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
)

// This file turns an instant into records, or into a backup. One group is in memory at a time.

// Records calls visit as raftfsm.Read does, for all groups.
func (in *Instant) Records(ctx context.Context, visit func(slot uint16, records []op.Adopted) error) error {
	return in.eachGroup(ctx, func(state *raftfsm.FSM) error {
		snapshot, sink := io.Pipe()
		var writing sync.WaitGroup
		defer writing.Wait()
		defer snapshot.Close()
		writing.Go(func() { sink.CloseWithError(writeSnapshot(state, sink)) })
		var refusal error
		visit := backup.Shifted(clusterid.Hash(in.reader.Cluster), backup.Correction(state.Time(), in.ClusterTime()), visit)
		_, err := raftfsm.Read(snapshot, func(slot uint16, records []op.Adopted) error {
			refusal = errors.Join(ctx.Err(), visit(slot, records))
			return refusal
		})
		if refusal != nil {
			return refusal // without the place in the snapshot
		}
		return err
	})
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
	offset := in.reader.eras.newest().Wall // deadlines have moved with each step since
	saved := op.Saved{Cluster: in.reader.Cluster, Time: in.ClusterTime() + offset, WallOffset: offset}
	if len(configuration) <= op.MaxConfig {
		saved.Config = configuration
	}
	for _, t := range in.targets {
		saved.Groups = append(saved.Groups, op.SavedGroup{Group: t.Group})
	}
	if err := w.Begin(saved); err != nil {
		return err
	}
	return in.eachGroup(ctx, func(state *raftfsm.FSM) error {
		parts := bufio.NewWriterSize(partWriter{w, ctx.Err}, partBytes)
		if err := writeSnapshot(state, parts); err != nil {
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
	snapshot, err := state.Capture()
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

func (in *Instant) eachGroup(ctx context.Context, use func(*raftfsm.FSM) error) error {
	for _, t := range in.targets {
		state, err := in.load(ctx, t)
		if err != nil {
			return err
		}
		if err := use(state); err != nil {
			return err
		}
	}
	return nil
}

// load returns the state of a target. If an object is damaged, an older base or an overlapping segment may take its place.
func (in *Instant) load(ctx context.Context, t target) (*raftfsm.FSM, error) {
	r := in.reader
	var damage error
	for {
		ch := r.catalog.chainTo(t)
		if ch == nil || r.damage.objects[in.point.name()] {
			return nil, r.refuse(in.Time, damage)
		}
		state, err := in.replay(ctx, ch, t)
		damaged := r.damage.noteError(err)
		if !damaged {
			return state, err
		}
		damage = err
		if err := r.listAll(ctx); err != nil {
			return nil, err
		}
	}
}

func (in *Instant) replay(ctx context.Context, ch *chain, t target) (*raftfsm.FSM, error) {
	base, segments := ch.route(t.bound)
	in.reader.plan(base, segments)
	p, err := in.reader.newReplay(ctx, base)
	if err != nil {
		return nil, err
	}
	if err := p.advance(ctx, segments, t.bound, nil); err != nil {
		return nil, err
	}
	if err := p.compare(in.point.name(), t.digest); err != nil {
		return nil, err
	}
	if t.extra != nil {
		if err := p.apply(logEntry{t.index + 1, t.extra}); err != nil {
			return nil, err
		}
	}
	return p.state, p.reopenSlots()
}
