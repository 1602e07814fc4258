package archive

import (
	"context"
	"fmt"
	"runtime"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
)

// replay is the state of one group while its log is applied.
type replay struct {
	reader *Reader
	state  *raftfsm.FSM
	index  uint64 // it shows the log up to here. Not every index has a command

	entries, digests int64 // applied and compared
}

// plan announces the bytes of a route.
func (r *Reader) plan(base Base, segments []Segment) {
	bytes := base.size
	for _, s := range segments {
		bytes += s.size
	}
	r.Progress(bytes, 0)
}

// largeBase is the size from which the memory of the previous group is freed before a base is loaded, in bytes.
const largeBase = 1 << 20

func (r *Reader) newReplay(ctx context.Context, base Base) (*replay, error) {
	if base.size >= largeBase {
		runtime.GC()
	}
	state, err := r.loadBase(ctx, base, func(n int) { r.Progress(0, int64(n)) })
	return &replay{reader: r, state: state, index: base.Index}, err
}

// beforeEntry is called before an entry is applied.
type beforeEntry func(index uint64, time int64) error

// advance applies the entries up to a bound. before may be nil.
func (p *replay) advance(ctx context.Context, segments []Segment, to bound, before beforeEntry) error {
	for segment, err := range p.reader.fetchSegments(ctx, segments) {
		if err != nil {
			return err
		}
		whole, err := p.applySegment(segment, to, before)
		p.reader.Progress(0, segment.size)
		if err != nil || !whole {
			return err
		}
		if err := p.compare(segment.name(), segment.digest); err != nil {
			return err
		}
	}
	return nil
}

func (p *replay) applySegment(segment fetchedSegment, to bound, before beforeEntry) (whole bool, err error) {
	for _, e := range segment.entries {
		if e.index <= p.index {
			continue
		}
		head, _ := op.DecodeEntry(e.command) // apply reports the error
		if !to.includes(e.index, head.Time) {
			return false, nil
		}
		if before != nil {
			if err := before(e.index, head.Time); err != nil {
				return false, err
			}
		}
		if err := p.apply(e); err != nil {
			return false, fmt.Errorf("%s: %w; use the version that wrote the archive, or a later one", segment.name(), err)
		}
	}
	return true, nil
}

func (p *replay) apply(e logEntry) error {
	p.index = e.index
	p.entries++
	err, _ := p.state.Apply(&raft.Log{Index: e.index, Type: raft.LogCommand, Data: e.command}).(error)
	return err
}

// compare checks the state against the digest that an object has for it, unless that is 0.
func (p *replay) compare(object string, digest uint64) error {
	if digest == 0 {
		return nil
	}
	p.digests++
	if got := p.state.Mark().Digest; got != digest {
		return &DamageError{object, fmt.Errorf("at entry %d, the digest is %016x instead of %016x", p.index, got, digest)}
	}
	return nil
}

// reopenSlots cancels a split or a restore that has taken the slots from the only group. A snapshot would lack their records.
func (p *replay) reopenSlots() error {
	line := p.state.Lineage()
	if !line.Open {
		return nil
	}
	var entry op.EntryBuilder
	entry.Add(op.AppendCommand(nil, op.Command{Op: op.EndSplit{Change: line.Split}}))
	return p.apply(logEntry{p.index + 1, entry.Build(0, nil)})
}

func logTimeOf(state *raftfsm.FSM) int64 {
	time, _ := state.Clock()
	return time
}
