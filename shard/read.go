package shard

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// This file answers reads from the replicas on this node: first one read at its level, then pipelines of reads over several groups.
// remoteread.go has the reads that need another node.
//
//   - A read at level Linearizable or Fresh shows every write that was acknowledged before it began.
//   - Such a read never shows only a part of a transaction over several groups.
//   - A replier must not keep the memory of a result, because the next read reuses it.
//
// See docs/decisions/0041-fresh-reads-from-memory.md.

// keptMemory is how many bytes of memory are kept from one answer for the next.
const keptMemory = 64 << 10

// replicaReader answers reads from one replica. Any goroutine may use it.
type replicaReader struct {
	group     *group
	resolve   func() // finishes abandoned transactions
	freshness freshness
	touches   *touches
	hint      func(key []byte) // adds a touch; it is a field so that no read allocates a method value
	values    sync.Pool        // of *[]byte; each is memory for the values of one answer
	waits     waitList         // reads that wait for a change: at most maxWaits
	waiting   tasks.Group      // reads that wait for a transaction: at most maxLockedReads

	fallbacks atomic.Uint64 // counts the answered reads at level Fallback
	synced    atomic.Bool   // see upToDate; it never becomes false again
	syncing   atomic.Bool   // the leader is being asked for that
}

// newReplica returns the reader of a replica that has not started yet. resolve finishes the group's abandoned transactions.
func (rd *reader) newReplica(g *group, resolve func()) *replicaReader {
	r := &replicaReader{
		group: g, resolve: resolve,
		freshness: freshness{group: g, marks: &rd.marks, arrived: rd.arrivals.received},
		values:    sync.Pool{New: func() any { return new([]byte) }},
		waiting:   tasks.Group{Max: maxLockedReads},
	}
	r.touches = newTouches(g.fsm.Old, r.sendTouches)
	r.hint = r.touches.add
	context.AfterFunc(g.ctx, r.waits.stop)
	return r
}

// hooks returns the hooks that reads need in the log.
func (r *replicaReader) hooks() groupHooks {
	return groupHooks{received: r.freshness.receive, askIndex: r.askIndex, touches: r.touches.take}
}

// touch notes that a key was read.
func (r *replicaReader) touch(key []byte) { r.touches.add(key) }

// maintain runs at every tick.
func (r *replicaReader) maintain() {
	r.upToDate() // so that the first probe finds the answer
	r.waits.dropAbandoned()
}

// forgetLeaderClock must be called when this node's time has changed.
func (r *replicaReader) forgetLeaderClock() { r.freshness.leaderAhead.Store(0) }

// close waits for the reads that wait for transactions. The replica must have stopped.
func (r *replicaReader) close() { _ = r.waiting.Close(context.Background()) }

// read answers o at its read level. See op.Request for the bound.
func (r *replicaReader) read(o op.Read, level op.Level, bound uint64, reply op.Replier) {
	switch level {
	case op.Bounded:
		r.group.replica.Within(time.Duration(bound)*time.Millisecond, func(fresh bool) {
			if fresh {
				r.readFinished(o, raftfsm.MaybeAcknowledged, reply)
			} else {
				reply.Reply(op.Fail(r.behind("cannot show how old it is")))
			}
		})
	case op.Fresh:
		if !r.readFresh(o, reply) {
			r.read(o, op.Linearizable, 0, reply)
		}
	case op.Fallback:
		if r.answers(0) {
			r.fallbacks.Add(1)
		}
		r.read(o, op.Local, 0, reply)
	case op.Linearizable:
		if !r.group.replica.Leads() {
			reply.Reply(op.Fail(r.group.elsewhere()))
			return
		}
		if r.group.fsm.Hides(o) { // Finish and the read index then share their round trip
			r.group.batcher.Hurry()
		}
		r.group.replica.ReadIndex(func(_ uint64, err error) {
			if err != nil {
				reply.Reply(op.Fail(r.unread(err)))
			} else {
				r.readFinished(o, raftfsm.AllPrepared, reply)
			}
		})
	default: // Local has no bound, nor has Session before the client has seen anything
		switch {
		case r.answers(bound):
			if waits, ok := o.(op.Awaiter); ok && waits.Patience() > 0 {
				r.await(waits, reply)
			} else {
				r.readFinished(o, awaitedAt(bound), reply)
			}
		case bound == 0:
			reply.Reply(op.Fail(r.behind("has started and is catching up")))
		default:
			r.notReached(o, bound, reply)
		}
	}
}

// showsLatest reports whether a read at a level must show all acknowledged writes.
func showsLatest(level op.Level) bool { return level == op.Linearizable || level == op.Fresh }

// answers reports whether a read at level Local or Session can be answered at once. bound is the
// index that it must show, or 0.
func (r *replicaReader) answers(bound uint64) bool {
	if bound == 0 {
		return r.group.replica.CaughtUp() && !r.freshness.awaitsTime()
	}
	return r.group.fsm.Applied() >= bound
}

// awaitsTime reports whether the leader should answer, because this node only has an estimate of the cluster time.
// The estimate lacks the time that the node was down, so expired keys would show.
func (f *freshness) awaitsTime() bool {
	return !f.group.time.Settled() && f.group.replica.Leader() != ""
}

// awaitedAt returns for which transactions a read at level Local or Session waits.
func awaitedAt(bound uint64) raftfsm.Awaited {
	if bound == 0 {
		return raftfsm.AcknowledgedHere
	}
	return raftfsm.MaybeAcknowledged
}

// clockFor returns the time for a read below level Fresh. A scan of the latest state reads its pages at level Session, and must not lose
// keys to a clock that is ahead.
func (r *replicaReader) clockFor(o op.Read) int64 {
	if o.Code() == op.CodeScan || o.Code() == op.CodeScanDatabase0 {
		return r.freshness.leaderClock(r.group.clock())
	}
	return r.group.clock()
}

// notReached answers a read whose bound is beyond this replica's state. A follower tells the reader
// to ask the leader: that is faster than to wait for the leader's next message. A leader first asks
// a majority whether it still leads. If it does, nobody can have seen more than its state shows.
// Then the bound comes from another log, for example from before a restore.
func (r *replicaReader) notReached(o op.Read, bound uint64, reply op.Replier) {
	if !r.group.replica.Leads() {
		reply.Reply(op.Fail(r.behind("has not reached index %d", bound)))
		return
	}
	r.group.replica.ReadIndex(func(_ uint64, err error) {
		applied := r.group.fsm.Applied()
		switch {
		case err != nil:
			reply.Reply(op.Fail(r.unread(err)))
		case applied < bound:
			// The read is unavailable if a split has moved its slot. Then bound is an index of the new group.
			r.readFinished(o, raftfsm.AcknowledgedHere, replyFunc(func(res op.Result) {
				if !res.Err.Is(op.ErrUnavailable) {
					res = op.Fail(op.BeyondLog(r.group.id, bound, applied))
				}
				reply.Reply(res)
			}))
		default:
			r.readFinished(o, raftfsm.MaybeAcknowledged, reply)
		}
	})
}

// askIndex asks the leader, on another node, for its read index.
func (r *replicaReader) askIndex(ctx context.Context, leader string) (uint64, error) {
	if leader == "" {
		return 0, op.Unavailable("%s", r.group.health.Trouble(r.group.id))
	}
	latest, _, err := askLatest(ctx, r.group.peers, leader, newQuestion(r.group.id, r), nil)
	if err != nil {
		return latest.Index, err
	}
	return latest.Index, nil
}

// leaderClock returns the leader's time when the clock of this node shows now, as of the last lease. With the
// clock of this node, a record that was just written could seem to have expired.
func (f *freshness) leaderClock(now int64) int64 {
	ahead := f.leaderAhead.Load()
	if ahead != 0 && f.group.replica.Leads() {
		ahead = 0
	}
	return now + ahead
}

// noteLeaderClock takes the time that the leader has just told.
func (f *freshness) noteLeaderClock(now int64) {
	if f.group.time.Settled() { // otherwise this node's time is about to jump
		f.leaderAhead.Store(now - f.group.clock())
	}
}

// Reads at level Fresh are answered here if this replica has a lease, see consensus.Replica.Leased, and if
// its state shows all entries that it has received and that may change the key. All others are answered
// as at level Linearizable.

// marks hold, for each op.Mark, the index of the last received entry with that mark. The group of the
// mark's slot has the entry in its log. All groups of a node share them.
type marks [op.Marks]atomic.Uint64

// freshness knows which index a replica must have applied to answer a read at level Fresh.
type freshness struct {
	group   *group
	marks   *marks             // of the node
	arrived func(entry []byte) // see arrivals

	// These only grow, and do so before the entry is acknowledged.
	received atomic.Uint64 // the index of the last entry that the replica has received
	unmarked atomic.Uint64 // that of the last one without marks, which may change any key

	leaderAhead atomic.Int64 // the leader's clock minus this node's, in ms
}

// receive notes what an entry may change, before it is stored in the log and so before it is
// acknowledged. Raft's main loop calls it, so there is one writer for each mark.
func (f *freshness) receive(index uint64, entry []byte) {
	raise(&f.received, index)
	if !op.EntryMarks(entry, func(m op.Mark) { raise(&f.marks[m], index) }) {
		raise(&f.unmarked, index)
	}
	f.arrived(entry)
}

func raise(mark *atomic.Uint64, index uint64) {
	if mark.Load() < index {
		mark.Store(index)
	}
}

// mustShow returns the index that the state must have reached to show all that was received for a key.
func (f *freshness) mustShow(slot uint16, key []byte) uint64 {
	return max(f.marks[op.MarkOf(slot, key)].Load(), f.unmarked.Load())
}

// passUncommitted lowers the result of mustShow at a leader, so that a read does not wait for writes that nobody has seen. It is only
// for a single read: several count on the marks to show one instant, see [Replicas.Received].
func (f *freshness) passUncommitted(mustShow uint64) uint64 {
	if f.group.fsm.Applied() >= mustShow {
		return mustShow
	}
	visible, leads := f.group.replica.Visible()
	if !leads {
		return mustShow
	}
	return min(mustShow, visible)
}

// fresh returns the index that the state must have reached to answer a read at level Fresh, for keys that
// need mustShow. It returns false if the read needs the leader. now is a time after the read began.
func (f *freshness) fresh(now time.Time, mustShow uint64) (index uint64, ok bool) {
	if !f.group.usesLeases() || f.awaitsTime() {
		return 0, false
	}
	index, ok = f.group.replica.Leased(now)
	return max(index, mustShow), ok
}

// readFresh answers o at level Fresh. It returns false if the read needs the leader.
func (r *replicaReader) readFresh(o op.Read, reply op.Replier) bool {
	res, ok := r.latestHere(o)
	if ok {
		reply.Reply(res)
	}
	return ok
}

// answerIdle answers a write that changes nothing. It returns false if the write must go to the log. No
// earlier try of the write may have reached the log: it may be what the state shows.
func (r *replicaReader) answerIdle(o op.Op, reply op.Replier) bool {
	write, ok := o.(op.Idler)
	if !ok || !write.MayIdle() {
		return false
	}
	trial := op.Trial{Idler: write}
	res, ok := r.latestHere(&trial)
	if ok = ok && trial.Idles; ok {
		reply.Reply(res)
	}
	return ok
}

// latestHere reads the latest state, if this node can do so without asking others.
func (r *replicaReader) latestHere(o op.Read) (res op.Result, ok bool) {
	if scan, ok := o.(op.Scan); ok {
		return r.scanHere(scan)
	}
	named, ok := o.(op.Keyful)
	if !ok {
		return res, false // it may read anything
	}
	var must uint64
	for i := range named.NumSlots() {
		must = max(must, r.freshness.mustShow(r.group.hash.SlotAt(named, i), r.group.hash.KeyAt(named, i)))
	}
	if o.Code() == op.CodeGet {
		must = r.freshness.passUncommitted(must)
	}
	index, ok := r.freshness.fresh(time.Now(), must)
	if !ok {
		return res, false
	}
	return r.group.fsm.ReadAt(index, o, r.freshness.leaderClock(r.group.clock()), r.hint)
}

// scanHere is latestHere for a scan. The result's index shows the latest state of the whole group.
func (r *replicaReader) scanHere(o op.Scan) (res op.Result, ok bool) {
	index, ok := r.freshness.fresh(time.Now(), 0)
	if !ok {
		return res, false
	}
	visible := r.freshness.received.Load()
	if r.group.fsm.Applied() < visible && r.group.replica.Leads() { // nobody has seen the entries in flight
		visible = r.group.replica.Status().Commit
	}
	return r.group.fsm.ReadAt(max(index, visible), o, r.freshness.leaderClock(r.group.clock()), r.hint)
}

// servingReplicas are the replicas that serve on a node. Both lookups return nil if a group has none.
type servingReplicas interface {
	Reads(group uint64) *replicaReader
	// The replicas stay the same between RLock and RUnlock. So a pipeline of reads takes the lock once.
	RLock()
	ReadsLocked(group uint64) *replicaReader
	RUnlock()
}

// readerConfig has the dependencies of [newReader].
type readerConfig struct {
	replicas   servingReplicas
	background *tasks.Group
	leaders    *leaders
	self       string
	peers      *peerClient
	health     *health.Monitor
	clock      func() int64
	current    func() *placement.Map
}

// reader serves the reads that involve several groups or another node. Any goroutine may use it.
type reader struct {
	readerConfig

	marks    marks
	arrivals arrivals
	lookups  sync.Pool // of *raftfsm.Lookups, for reuse

	mu      sync.RWMutex
	remotes map[uint64]*remoteReads // by group
	closed  bool
}

// newReader returns the reader of a node.
func newReader(c readerConfig) *reader {
	return &reader{readerConfig: c, remotes: map[uint64]*remoteReads{}, lookups: sync.Pool{New: func() any { return new(raftfsm.Lookups) }}}
}

// LookUp answers the reads in asked, in order. It stops at the first that cannot be answered at
// once, or when answer returns false because there is no more room. It returns how many it has
// answered. Pass the others to Serve. answer must not block, and must not keep memory of res.
func (n *Node) LookUp(asked []op.Lookup, answer func(i int, res *op.Result) (more bool)) int {
	return n.reader.lookUp(asked, answer)
}

// lookUp is [Node.LookUp].
func (rd *reader) lookUp(asked []op.Lookup, answer func(i int, res *op.Result) (more bool)) int {
	l := rd.lookups.Get().(*raftfsm.Lookups)
	clock := rd.clock()
	rd.addLookups(l, asked, clock)
	done := l.Read(clock, answer)
	rd.lookups.Put(l)
	return done
}

// addLookups adds the reads in asked, up to the first that cannot be answered here at once.
func (rd *reader) addLookups(l *raftfsm.Lookups, asked []op.Lookup, clock int64) {
	m := rd.current()
	rd.replicas.RLock()
	defer rd.replicas.RUnlock()
	leases := leases{clock: clock}
	for i := range asked {
		a := &asked[i]
		if movedSince(m, a.Epoch, a.Slot) {
			return
		}
		r := rd.replicas.ReadsLocked(m.GroupOf(a.Slot))
		if r != nil && a.Fresh {
			l := leases.of(r)
			if !l.valid {
				return
			}
			a.Bound = l.index
			a.Now = l.clock
			if !l.whole {
				must := r.freshness.mustShow(a.Slot, a.Key)
				if len(asked) == 1 {
					must = r.freshness.passUncommitted(must)
				}
				a.Bound = max(a.Bound, must)
			}
		}
		if r == nil || !r.answers(a.Bound) {
			return
		}
		l.Add(r.group.fsm, a, r.hint)
	}
}

// leases are those of some groups, as the first read of each has found them.
type leases struct {
	known [8]lease
	next  int       // in known
	now   time.Time // after the reads have begun
	clock int64     // of this node, then
}

// lease is what a replica needs to answer at level Fresh. The marks of the keys must be loaded after it,
// or before.
type lease struct {
	replica *replicaReader
	index   uint64 // see freshness.fresh
	valid   bool
	whole   bool  // the state shows all that was received, so the marks need no look
	clock   int64 // the leader's
}

func (l *leases) of(r *replicaReader) *lease {
	for i := range l.known {
		if l.known[i].replica == r {
			return &l.known[i]
		}
	}
	if l.now.IsZero() {
		l.now = time.Now()
	}
	x := &l.known[l.next%len(l.known)]
	l.next++
	x.replica = r
	x.clock = r.freshness.leaderClock(l.clock)
	received := r.freshness.received.Load()
	x.index, x.valid = r.freshness.fresh(l.now, 0)
	x.whole = r.group.fsm.Applied() >= received
	if x.whole {
		x.index = max(x.index, received)
	}
	return x
}

// Refresh makes sure that the next LookUp can answer asked at level Linearizable. It returns false
// if that is not possible, because a replica on this node is behind its leader.
func (n *Node) Refresh(ctx context.Context, asked []op.Lookup) bool {
	return n.reader.refreshAll(ctx, asked)
}

// refreshAll is [Node.Refresh].
func (rd *reader) refreshAll(ctx context.Context, asked []op.Lookup) bool {
	type answer struct {
		group  uint64
		latest op.Result // see group.latest
	}
	m := rd.current()
	latest := map[uint64]op.Result{} // by group
	answers := make(chan answer, len(asked))
	for i := range asked {
		id := m.GroupOf(asked[i].Slot)
		if _, waits := latest[id]; !waits {
			latest[id] = op.Result{}
			rd.refresh(id, replyFunc(func(res op.Result) { answers <- answer{id, res} }))
		}
	}
	for range len(latest) {
		select {
		case a := <-answers:
			if a.latest.Err != nil || a.latest.Index == 0 { // LookUp takes a Bound of 0 for none
				return false
			}
			latest[a.group] = a.latest
		case <-ctx.Done():
			return false
		}
	}
	for i := range asked {
		res := latest[m.GroupOf(asked[i].Slot)]
		asked[i].Bound, asked[i].Now = res.Index, res.Number
	}
	return true
}

// refresh answers as group.latest does, if the state of the group here is the latest.
func (rd *reader) refresh(group uint64, reply op.Replier) {
	switch r := rd.replicas.Reads(group); {
	case r == nil:
		reply.Reply(op.Fail(op.Unavailable("this node has no replica of group %d", group)))
	case r.group.replica.Leads():
		r.latest(reply)
	default:
		rd.remote(group).add(remoteRead{reply: reply})
	}
}

// latest answers with the index up to which the leader's state is the latest, and with the leader's
// time as the Number. Only the leader can do this.
func (r *replicaReader) latest(reply op.Replier) {
	r.group.replica.ReadIndex(func(index uint64, err error) {
		if err != nil {
			reply.Reply(op.Fail(r.unread(err)))
		} else {
			reply.Reply(op.Result{Index: index, Number: r.group.clock()})
		}
	})
}

// askLeases asks another node for leases of groups that it leads.
func (rd *reader) askLeases(ctx context.Context, leader string, claims []consensus.Claim) []uint64 {
	indexes, now := rd.peers.lease(ctx, leader, claims)
	for i := range indexes {
		rd.noteClock(claims[i].Group, now)
	}
	return indexes
}

// noteClock takes the time that the leader of a group has just sent.
func (rd *reader) noteClock(group uint64, now int64) {
	if r := rd.replicas.Reads(group); r != nil {
		r.freshness.noteLeaderClock(now)
	}
}
