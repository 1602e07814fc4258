package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A cold replica cannot take snapshots. So it fetches one that another replica has taken anyway, and shortens its log itself. Raft takes
// no part in that, so appends continue. It fetches a snapshot once that replaces its own size of log. So the replica receives each
// written byte about twice. See lender.go for the other side.
//
// Invariants:
//   - The snapshot is not ahead of the entries that are committed here.
//   - Its last entry stays in the log. Raft still remembers the older snapshot, and finds the term there.

const (
	// fetchPause is the time between two looks at the snapshots of others. It is idlePause while the log does not grow.
	fetchPause = time.Second
	idlePause  = 5 * time.Second
	// leastFetch is how many bytes a log may have, however small the state is.
	leastFetch = keepBytes
	// partTries is how often a part of a snapshot is asked for.
	partTries = 3
)

// fetcher does that for one replica.
type fetcher struct {
	replica *Replica
	storing sync.Mutex // held during a fetch, and while the replica wakes

	// Only maintain uses these.
	looked  time.Time
	entries int64 // that the log had then

	warned bool // that no snapshot fits the disk; the task of the compactor owns it
}

// offer is the snapshot of the replica on a node.
type offer struct {
	StoredSnapshot
	node string
}

// maintain is called at every beat.
func (f *fetcher) maintain() {
	r := f.replica
	c := r.compactor
	damaged := r.scrubbing.damaged.Load()
	if c.running.Load() || r.Waking() || !c.hasUnsaved() && !damaged {
		return
	}
	entries := c.applied.entries.Load()
	pause := fetchPause
	switch {
	case r.host.disk.short.Load() && f.cannotWait(f.own().bytes):
		pause = 0
	case entries == f.entries && !damaged:
		pause = idlePause
	}
	if time.Since(f.looked) >= pause {
		f.looked = time.Now()
		f.entries = entries
		c.start(f.look)
	}
}

func (f *fetcher) look() {
	r := f.replica
	offers := f.askOthers()
	wanted := slices.DeleteFunc(slices.Clone(offers), func(o offer) bool { return !f.wants(o.StoredSnapshot) })
	if len(wanted) == 0 && len(offers) > 0 && f.cannotWait(max(offers[0].Size, f.own().bytes)) {
		f.request(offers[0])
	}
	for _, o := range wanted {
		if !f.fits(o.StoredSnapshot) {
			continue
		}
		begun := time.Now()
		err := f.fetch(o)
		if err == nil {
			r.log.Debug("snapshot fetched", "peer", o.node, "index", o.Index, "bytes", o.Size, "duration", time.Since(begun))
			return
		}
		if r.ctx.Err() != nil || r.Waking() {
			return
		}
		r.log.Info("a cold replica could not fetch a snapshot, and tries again", "peer", o.node, "err", err)
		tasks.Pause(r.ctx, fetchPause)
	}
}

// request asks for a newer snapshot than the one offered, unless this replica has yet to reach that one.
func (f *fetcher) request(o offer) {
	r := f.replica
	if o.Index <= r.Reached() {
		_, _ = r.host.cfg.AskSnapshot(r.ctx, o.node, SnapshotCall{Group: r.group, Take: true}) // the next look repeats it
	}
}

// askOthers returns the offers of the voters that are awake. The leader's comes last, since its node has most work.
func (f *fetcher) askOthers() (offers []offer) {
	r := f.replica
	leader := r.Leader()
	nodes := slices.DeleteFunc(r.Voters(), func(node string) bool { return node == r.node || node == leader })
	if leader != "" && leader != r.node {
		nodes = append(nodes, leader)
	}
	for _, node := range nodes {
		answer, err := r.host.cfg.AskSnapshot(r.ctx, node, SnapshotCall{Group: r.group})
		if err == nil && answer.Awake {
			offers = append(offers, offer{answer.Snapshot, node})
		}
	}
	return offers
}

func (f *fetcher) own() savedSnapshot {
	if saved := f.replica.compactor.saved.Load(); saved != nil {
		return *saved
	}
	return savedSnapshot{}
}

// wants takes a snapshot whose digest no second replica has confirmed only if the log cannot wait any longer.
func (f *fetcher) wants(s StoredSnapshot) bool {
	r := f.replica
	own := f.own()
	if s.Index == 0 || s.Index < own.index || s.Index > r.Reached() {
		return false
	}
	if r.scrubbing.damaged.Load() {
		return true
	}
	replaced := r.coldLog.upTo(s.Index)
	switch {
	case s.Index == own.index:
		return false
	case f.relieves(replaced, s.Size):
		return true
	case !s.Agreed:
		return f.isDue(replaced, s.Size, overdue)
	}
	shrunk := s.Size+leastGain < own.bytes/4*3 // a wake would need room for the old size
	return shrunk || f.isSeed() || f.isDue(replaced, s.Size, 1)
}

// isDue reports whether entries are worth so many snapshots of a size.
func (f *fetcher) isDue(replaced logStep, size, times int64) bool {
	if after := f.replica.host.cfg.SnapshotAfter; after != 0 && replaced.entries >= times*int64(after) {
		return true
	}
	return replaced.diskBytes() >= times*max(size, leastFetch)
}

// relieves reports whether the node lacks disk space or memory, and a snapshot of a size would free enough.
func (f *fetcher) relieves(replaced logStep, size int64) bool {
	r := f.replica
	gain := replaced.diskBytes() + f.own().bytes - size
	freesDisk := r.host.disk.short.Load() && gain >= max(size/worthShare, leastGain)
	return freesDisk || replaced.entries >= mostTrailing && r.host.exceedsLogMemory(r.logs)
}

// cannotWait reports whether the replica needs a snapshot of about a size sooner than the others take one by themselves.
func (f *fetcher) cannotWait(size int64) bool {
	r := f.replica
	return r.scrubbing.damaged.Load() || f.relieves(r.coldLog.upTo(math.MaxUint64), size)
}

func (f *fetcher) isSeed() bool {
	seed, _ := loadDormancy(f.replica.store) // the scrub finds a damaged store
	return seed != nil
}

// fits prevents a fetch that would fill the disk, and then fail. It warns once.
func (f *fetcher) fits(s StoredSnapshot) bool {
	lacking := s.Size - f.replica.host.room().Snapshots
	if lacking > 0 && !f.warned {
		f.replica.log.Warn(noRoomForSnapshot, "bytes", lacking)
	}
	f.warned = lacking > 0
	return lacking <= 0
}

// fetch checks a snapshot while it stores it, and then shortens the log.
func (f *fetcher) fetch(o offer) error {
	r := f.replica
	locked := f.storing.TryLock()
	if !locked {
		return errWaking
	}
	defer f.storing.Unlock()
	if !r.Cold() {
		return errWaking
	}
	if err := f.checkTerm(o.StoredSnapshot); err != nil {
		return err
	}
	if err := f.store(o); err != nil {
		return err
	}
	c := r.compactor
	trailing := c.setTrailing()
	replaced := r.coldLog.forget(o.Index)
	c.applied.count(-replaced.entries, -replaced.bytes)
	c.noteSaved(o.Size)
	return c.removeUpTo(o.Index, trailing)
}

func (f *fetcher) checkTerm(s StoredSnapshot) error {
	if s.Index == f.own().index { // the log may begin behind it
		return nil
	}
	var last raft.Log
	if err := f.replica.logs.GetLog(s.Index, &last); err != nil {
		return fmt.Errorf("read entry %d: %w", s.Index, err)
	}
	if last.Term != s.Term {
		return fmt.Errorf("its last entry has term %d, and the one here %d", s.Term, last.Term)
	}
	return nil
}

func (f *fetcher) store(o offer) error {
	r := f.replica
	members, err := decodeMembers(o.Members)
	if err != nil {
		return err
	}
	sink, err := r.store.Snapshots.Create(raft.SnapshotVersionMax, o.Index, o.Term, members, o.MembersIndex, addressBook{})
	if err != nil {
		return err
	}
	parts := &partReader{replica: r, offer: o}
	index, err := r.large.VerifySnapshot(io.TeeReader(parts, sink))
	if err == nil && (index > o.Index || parts.offset != o.Size) {
		err = fmt.Errorf("it ends with entry %d after %d bytes, not with %d after %d", index, parts.offset, o.Index, o.Size)
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	return f.checkNewest(sink.ID())
}

// checkNewest fails if the store has kept another snapshot instead: one that Raft has installed, or one with damaged metadata.
func (f *fetcher) checkNewest(id string) error {
	r := f.replica
	metas, err := r.store.Snapshots.List()
	if err != nil || len(metas) > 0 && metas[0].ID == id {
		return err
	}
	files, onDisk := r.store.Snapshots.(scrubbedFiles)
	if onDisk && len(metas) > 0 && !isNamedAfterItsEntry(metas[0]) {
		files.Discard()
	}
	return errors.New("the store has a later one")
}

var errWaking = errors.New("the replica is waking")

// partReader reads the snapshot of another node, at the pace of this node's snapshots.
type partReader struct {
	replica *Replica
	offer
	offset int64
	rest   []byte
}

func (p *partReader) Read(b []byte) (int, error) {
	if len(p.rest) == 0 {
		if err := p.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

func (p *partReader) next() (err error) {
	r := p.replica
	if p.offset >= p.Size {
		return io.EOF
	}
	if r.Waking() {
		return errWaking
	}
	var answer SnapshotAnswer
	for range partTries {
		answer, err = r.host.cfg.AskSnapshot(r.ctx, p.node, SnapshotCall{Group: r.group, ID: p.ID, Offset: p.offset})
		if err == nil {
			break
		}
	}
	if len(answer.Part) == 0 {
		return cmp.Or(err, errors.New("the other replica no longer has it"))
	}
	p.rest = answer.Part
	p.offset += int64(len(p.rest))
	pace := &r.host.snapshots
	pace.pace.Wait(r.ctx, len(p.rest), max(pace.perSecond(), float64(pace.hurried())))
	return r.ctx.Err()
}
