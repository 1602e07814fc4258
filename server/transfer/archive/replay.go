package archive

import (
	"cmp"
	"context"
	"fmt"
	"runtime"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// replay is the state of one group while its log is applied. If the reader has a guard, the replay must be closed.
type replay struct {
	reader *Reader
	arena  *headroom.Arena // has the keys and values; nil without a guard
	state  *raftfsm.FSM
	index  uint64 // it shows the log up to here. Not every index has a command

	damage error // of a value that could not be read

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
	return r.newWatchedReplay(ctx, base, 0, nil)
}

// newWatchedReplay takes two more fields of [raftfsm.Config].
func (r *Reader) newWatchedReplay(ctx context.Context, base Base, feedBytes int, onPage func(key, old []byte)) (*replay, error) {
	if base.size >= largeBase {
		runtime.GC()
	}
	p := &replay{reader: r, index: base.Index}
	config := raftfsm.Config{Group: fmt.Sprint(base.Group), Hash: clusterid.Hash(r.Cluster), FeedBytes: feedBytes, OnPage: onPage}
	config.OnCorrupt = func(err error) { p.damage = err }
	if r.Guard != nil {
		p.arena = r.Guard.NewArena()
		config.Memory = p.arena
	}
	p.state = raftfsm.New(config)
	if err := p.load(ctx, base); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (p *replay) load(ctx context.Context, base Base) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var shortage error
	err := p.reader.loadBase(ctx, base, p.state, func(bytes int) {
		p.reader.Progress(0, int64(bytes))
		if shortage == nil {
			shortage = p.reader.Guard.Reserve(0)
		}
		if shortage != nil {
			cancel()
		}
	})
	return cmp.Or(shortage, err)
}

// close ends the life of all keys and values that were read from the state.
func (p *replay) close() {
	if p.arena != nil {
		p.arena.Close()
	}
}

// beforeEntry is called before an entry is applied.
type beforeEntry func(index uint64, time int64) error

// advance applies the entries up to a bound. before may be nil.
func (p *replay) advance(ctx context.Context, segments []Segment, to bound, before beforeEntry) error {
	for segment, err := range p.reader.packedSegments(ctx, segments) {
		if err != nil {
			return err
		}
		whole, err := p.applySegment(segment, to, before)
		p.reader.Progress(0, segment.size)
		if err != nil || !whole {
			return err
		}
	}
	return nil
}

// applySegment also checks the entries behind the bound.
func (p *replay) applySegment(segment packedSegment, to bound, before beforeEntry) (whole bool, err error) {
	whole = true
	digest, err := segment.each(func(e logEntry) error {
		if !whole || e.index <= p.index {
			return nil
		}
		head, _ := opcodec.DecodeEntry(e.command) // apply reports the error
		whole = to.includes(e.index, head.Time)
		if !whole {
			return nil
		}
		if before != nil {
			if err := before(e.index, head.Time); err != nil {
				return err
			}
		}
		if err := p.reserve(e); err != nil {
			return err
		}
		if err := p.apply(e); err != nil {
			return fmt.Errorf("%s: %w; use the version that wrote the archive, or a later one", segment.name(), err)
		}
		return nil
	})
	if err != nil || !whole {
		return false, err
	}
	return true, p.compare(segment.name(), digest)
}

// pieceBytes is the size of the pieces in which a large operation arrives.
const pieceBytes = 1 << 20

// reserve makes sure that the heap has room for applying an entry. An operation that has come in pieces is joined there.
func (p *replay) reserve(e logEntry) error {
	if p.arena == nil {
		return nil
	}
	p.arena.Recycle()
	bytes := 2 * int64(len(e.command))
	if p.arena.Overflows() { // otherwise the heap has more room than all pieces take
		eachOperation(e.command, func(_ int64, o op.Op) {
			staged, _ := o.(txnop.Staged)
			replace, _ := o.(op.Replace)
			bytes += int64(staged.Pieces+replace.Pieces) * pieceBytes
		})
	}
	return p.reader.Guard.Reserve(bytes)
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
	entry.Add(op.AppendCommand(nil, op.Command{Op: groupop.EndSplit{Change: line.Split}}))
	return p.apply(logEntry{p.index + 1, entry.Build(0, nil)})
}

func logTimeOf(state *raftfsm.FSM) int64 {
	time, _ := state.Clock()
	return time
}
