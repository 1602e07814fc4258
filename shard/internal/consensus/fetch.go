package consensus

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"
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
	// lenderPatience is how long a broken fetch waits for its node while another one offers a snapshot.
	lenderPatience = 10 * time.Second
)

// fetcher replaces the snapshot of one cold replica by that of a warm one.
type fetcher struct {
	*instance
	compactor *compactor
	scrubber  *scrubber
	coldLog   *coldLog

	storing  chan struct{}            // full during a fetch, and while the replica wakes
	progress atomic.Pointer[Transfer] // nil between fetches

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
	c := f.compactor
	damaged := f.scrubber.damaged.Load()
	if c.running.Load() || f.coldLog.waking.Load() || !c.hasUnsaved() && !damaged {
		return
	}
	entries := c.applied.entries.Load()
	pause := fetchPause
	switch {
	case f.host.disk.short.Load() && f.cannotWait(f.own().bytes):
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
			f.log.Debug("snapshot fetched", "peer", o.node, "index", o.Index, "bytes", o.Size, "duration", time.Since(begun))
			return
		}
		if f.ctx.Err() != nil || f.coldLog.waking.Load() {
			return
		}
		f.log.Info("a cold replica could not fetch a snapshot, and tries again", "peer", o.node, "err", err)
		tasks.Pause(f.ctx, fetchPause)
	}
}

// request asks for a newer snapshot than the one offered, unless this replica has yet to reach that one.
func (f *fetcher) request(o offer) {
	if o.Index <= f.coldLog.reached() {
		_, _ = f.host.cfg.AskSnapshot(f.ctx, o.node, SnapshotCall{Group: f.group, Take: true}) // the next look repeats it
	}
}

// askOthers returns the offers of the voters that are awake. The leader's comes last, since its node has most work.
func (f *fetcher) askOthers() (offers []offer) {
	leader := f.Leader()
	nodes := slices.DeleteFunc(f.Voters(), func(node string) bool { return node == f.node || node == leader })
	if leader != "" && leader != f.node {
		nodes = append(nodes, leader)
	}
	for _, node := range nodes {
		answer, err := f.host.cfg.AskSnapshot(f.ctx, node, SnapshotCall{Group: f.group})
		if err == nil && answer.Awake {
			offers = append(offers, offer{answer.Snapshot, node})
		}
	}
	return offers
}

func (f *fetcher) own() savedSnapshot {
	if saved := f.compactor.saved.Load(); saved != nil {
		return *saved
	}
	return savedSnapshot{}
}

// wants takes a snapshot whose digest no second replica has confirmed only if the log cannot wait any longer.
func (f *fetcher) wants(s StoredSnapshot) bool {
	own := f.own()
	if s.Index == 0 || s.Index < own.index || s.Index > f.coldLog.reached() {
		return false
	}
	if f.scrubber.damaged.Load() {
		return true
	}
	replaced := f.coldLog.upTo(s.Index)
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
	if after := f.host.cfg.SnapshotAfter; after != 0 && replaced.entries >= times*int64(after) {
		return true
	}
	return replaced.diskBytes() >= times*max(size, leastFetch)
}

// relieves reports whether the node lacks disk space or memory, and a snapshot of a size would free enough.
func (f *fetcher) relieves(replaced logStep, size int64) bool {
	gain := replaced.diskBytes() + f.own().bytes - size
	freesDisk := f.host.disk.short.Load() && gain >= max(size/worthShare, leastGain)
	return freesDisk || replaced.entries >= mostTrailing && f.host.exceedsLogMemory(f.logs)
}

// cannotWait reports whether the replica needs a snapshot of about a size sooner than the others take one by themselves.
func (f *fetcher) cannotWait(size int64) bool {
	return f.scrubber.damaged.Load() || f.relieves(f.coldLog.upTo(math.MaxUint64), size)
}

func (f *fetcher) isSeed() bool {
	seed, _ := loadDormancy(f.store) // the scrub finds a damaged store
	return seed != nil
}

// fits prevents a fetch that would fill the disk, and then fail. It warns once.
func (f *fetcher) fits(s StoredSnapshot) bool {
	lacking := s.Size - f.host.cfg.Store.Room().Snapshots
	if lacking > 0 && !f.warned {
		f.log.Warn(noRoomForSnapshot, "bytes", lacking)
	}
	f.warned = lacking > 0
	return lacking <= 0
}

// fetch checks a snapshot while it stores it, and then shortens the log.
func (f *fetcher) fetch(o offer) error {
	select {
	case f.storing <- struct{}{}:
		defer func() { <-f.storing }()
	default:
		return errWaking
	}
	if !f.coldLog.cold.Load() {
		return errWaking
	}
	if err := f.checkTerm(o.StoredSnapshot); err != nil {
		return err
	}
	if err := f.download(o); err != nil {
		return err
	}
	c := f.compactor
	trailing := c.setTrailing()
	replaced := f.coldLog.forget(o.Index)
	c.applied.count(-replaced.entries, -replaced.bytes)
	c.noteSaved(o.Size)
	return c.removeUpTo(o.Index, trailing)
}

func (f *fetcher) checkTerm(s StoredSnapshot) error {
	if s.Index == f.own().index { // the log may begin behind it
		return nil
	}
	var last raft.Log
	if err := f.logs.GetLog(s.Index, &last); err != nil {
		return fmt.Errorf("read entry %d: %w", s.Index, err)
	}
	if last.Term != s.Term {
		return fmt.Errorf("its last entry has term %d, and the one here %d", s.Term, last.Term)
	}
	return nil
}

func (f *fetcher) download(o offer) error {
	members, err := decodeMembers(o.Members)
	if err != nil {
		return err
	}
	sink, err := f.store.Snapshots.Create(raft.SnapshotVersionMax, o.Index, o.Term, members, o.MembersIndex, addressBook{})
	if err != nil {
		return err
	}
	defer f.progress.Store(nil)
	parts := &partReader{fetcher: f, offer: o}
	index, err := f.large.VerifySnapshot(io.TeeReader(parts, sink))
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
	metas, err := f.store.Snapshots.List()
	if err != nil || len(metas) > 0 && metas[0].ID == id {
		return err
	}
	if len(metas) > 0 && !isNamedAfterItsEntry(metas[0]) {
		f.store.Snapshots.Discard()
	}
	return errors.New("the store has a later one")
}

var errWaking = errors.New("the replica is waking")

// partReader reads the snapshot of another node, at the pace of this node's snapshots.
type partReader struct {
	fetcher *fetcher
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
	f := p.fetcher
	if p.offset >= p.Size {
		return io.EOF
	}
	p.report(false)
	p.rest, err = p.ask()
	if err != nil {
		return err
	}
	if len(p.rest) == 0 {
		return errors.New("the other replica no longer has it")
	}
	p.offset += int64(len(p.rest))
	pace := &f.host.snapshots
	tasks.Throttle(f.ctx, &pace.pace, len(p.rest), max(pace.perSecond(), float64(pace.hurried())))
	return f.ctx.Err()
}

// ask returns the next part. If a fetch that has begun breaks, it waits for the link.
func (p *partReader) ask() ([]byte, error) {
	f := p.fetcher
	giveUp := time.Now().Add(resumePatience)
	hasAlternative := false
	for try := 0; !f.coldLog.waking.Load(); try++ {
		answer, err := f.host.cfg.AskSnapshot(f.ctx, p.node, SnapshotCall{Group: f.group, ID: p.ID, Offset: p.offset})
		if err == nil || p.offset == 0 || time.Now().After(giveUp) {
			return answer.Part, err
		}
		p.report(true)
		if !hasAlternative && time.Until(giveUp) > lenderPatience && p.othersOffer() {
			hasAlternative = true
			giveUp = time.Now().Add(lenderPatience)
		}
		err = resumePauses.Pause(f.ctx, try)
		if err != nil {
			return nil, err
		}
	}
	return nil, errWaking
}

func (p *partReader) othersOffer() bool {
	return slices.ContainsFunc(p.fetcher.askOthers(), func(o offer) bool { return o.node != p.node && o.Index > 0 })
}

func (p *partReader) report(interrupted bool) {
	f := p.fetcher
	f.progress.Store(&Transfer{Group: f.group, From: p.node, To: f.node, Sent: p.offset, Size: p.Size, Interrupted: interrupted})
}
