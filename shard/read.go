package shard

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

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

// read answers o at its read level. See op.Request for the bound.
func (g *group) read(o op.Read, level op.Level, bound uint64, reply op.Replier) {
	switch level {
	case op.Bounded:
		g.replica.Within(time.Duration(bound)*time.Millisecond, func(fresh bool) {
			if fresh {
				g.readFinished(o, raftfsm.MaybeAcknowledged, reply)
			} else {
				reply.Reply(op.Fail(g.behind("cannot show how old it is")))
			}
		})
	case op.Fresh:
		if !g.readFresh(o, reply) {
			g.read(o, op.Linearizable, 0, reply)
		}
	case op.Fallback:
		if g.answers(0) {
			g.fallbacks.Add(1)
		}
		g.read(o, op.Local, 0, reply)
	case op.Linearizable:
		if !g.replica.Leads() {
			reply.Reply(op.Fail(g.elsewhere()))
			return
		}
		if g.fsm.Hides(o) { // Finish and the read index then share their round trip
			g.batcher.Hurry()
		}
		g.replica.ReadIndex(func(_ uint64, err error) {
			if err != nil {
				reply.Reply(op.Fail(g.unread(err)))
			} else {
				g.readFinished(o, raftfsm.AllPrepared, reply)
			}
		})
	default: // Local has no bound, nor has Session before the client has seen anything
		switch {
		case g.answers(bound):
			if waits, ok := o.(op.Awaiter); ok && waits.Patience() > 0 {
				g.await(waits, reply)
			} else {
				g.readFinished(o, awaitedAt(bound), reply)
			}
		case bound == 0:
			reply.Reply(op.Fail(g.behind("has started and is catching up")))
		default:
			g.notReached(o, bound, reply)
		}
	}
}

// showsLatest reports whether a read at a level must show all acknowledged writes.
func showsLatest(level op.Level) bool { return level == op.Linearizable || level == op.Fresh }

// answers reports whether a read at level Local or Session can be answered at once. bound is the
// index that it must show, or 0.
func (g *group) answers(bound uint64) bool {
	if bound == 0 {
		return g.replica.CaughtUp() && !g.awaitsTime()
	}
	return g.fsm.Applied() >= bound
}

// awaitsTime reports whether the leader should answer, because this node only has an estimate of the cluster time.
// The estimate lacks the time that the node was down, so expired keys would show.
func (g *group) awaitsTime() bool { return !g.time.Settled() && g.replica.Leader() != "" }

// awaitedAt returns for which transactions a read at level Local or Session waits.
func awaitedAt(bound uint64) raftfsm.Awaited {
	if bound == 0 {
		return raftfsm.AcknowledgedHere
	}
	return raftfsm.MaybeAcknowledged
}

// clockFor returns the time for a read below level Fresh. A scan of the latest state reads its pages at level Session, and must not lose
// keys to a clock that is ahead.
func (g *group) clockFor(o op.Read) int64 {
	if o.Code() == op.CodeScan || o.Code() == op.CodeScanDatabase0 {
		return g.leaderClock(g.clock())
	}
	return g.clock()
}

// notReached answers a read whose bound is beyond this replica's state. A follower tells the reader
// to ask the leader: that is faster than to wait for the leader's next message. A leader first asks
// a majority whether it still leads. If it does, nobody can have seen more than its state shows.
// Then the bound comes from another log, for example from before a restore.
func (g *group) notReached(o op.Read, bound uint64, reply op.Replier) {
	if !g.replica.Leads() {
		reply.Reply(op.Fail(g.behind("has not reached index %d", bound)))
		return
	}
	g.replica.ReadIndex(func(_ uint64, err error) {
		applied := g.fsm.Applied()
		switch {
		case err != nil:
			reply.Reply(op.Fail(g.unread(err)))
		case applied < bound:
			// The read is unavailable if a split has moved its slot. Then bound is an index of the new group.
			g.readFinished(o, raftfsm.AcknowledgedHere, replyFunc(func(res op.Result) {
				if !res.Err.Is(op.ErrUnavailable) {
					res = op.Fail(op.BeyondLog(g.id, bound, applied))
				}
				reply.Reply(res)
			}))
		default:
			g.readFinished(o, raftfsm.MaybeAcknowledged, reply)
		}
	})
}

// askIndex asks the leader, on another node, for its read index.
func (g *group) askIndex(ctx context.Context, leader string) (uint64, error) {
	if leader == "" {
		return 0, op.Unavailable("%s", g.health.Trouble(g.id))
	}
	latest, _, err := g.peers.latest(ctx, leader, newQuestion(g.id, g), nil)
	return latest.Index, asError(err)
}

// leaderClock returns the leader's time when the clock of this node shows now, as of the last lease. With the
// clock of this node, a record that was just written could seem to have expired.
func (g *group) leaderClock(now int64) int64 {
	ahead := g.leaderAhead.Load()
	if ahead != 0 && g.replica.Leads() {
		ahead = 0
	}
	return now + ahead
}

// noteLeaderClock takes the time that the leader has just told.
func (g *group) noteLeaderClock(now int64) {
	if g.time.Settled() { // otherwise this node's time is about to jump
		g.leaderAhead.Store(now - g.clock())
	}
}

// Reads at level Fresh are answered here if this replica has a lease, see consensus.Replica.Leased, and if
// its state shows all entries that it has received and that may change the key. All others are answered
// as at level Linearizable.

// marks hold, for each op.Mark, the index of the last received entry with that mark. The group of the
// mark's slot has the entry in its log. All groups of a node share them.
type marks [op.Marks]atomic.Uint64

// receive notes what an entry may change, before it is stored in the log and so before it is
// acknowledged. Raft's main loop calls it, so there is one writer for each mark.
func (g *group) receive(index uint64, entry []byte) {
	raise(&g.received, index)
	if !op.EntryMarks(entry, func(m op.Mark) { raise(&g.marks[m], index) }) {
		raise(&g.unmarked, index)
	}
	g.arrived(entry)
}

func raise(mark *atomic.Uint64, index uint64) {
	if mark.Load() < index {
		mark.Store(index)
	}
}

// mustShow returns the index that the state must have reached to show all that was received for a key.
func (g *group) mustShow(slot uint16, key []byte) uint64 {
	return max(g.marks[op.MarkOf(slot, key)].Load(), g.unmarked.Load())
}

// passUncommitted lowers the result of mustShow at a leader, so that a read does not wait for writes that nobody has seen. It is only
// for a single read: several count on the marks to show one instant, see [Replicas.Received].
func (g *group) passUncommitted(mustShow uint64) uint64 {
	if g.fsm.Applied() >= mustShow {
		return mustShow
	}
	visible, leads := g.replica.Visible()
	if !leads {
		return mustShow
	}
	return min(mustShow, visible)
}

// fresh returns the index that the state must have reached to answer a read at level Fresh, for keys that
// need mustShow. It returns false if the read needs the leader. now is a time after the read began.
func (g *group) fresh(now time.Time, mustShow uint64) (index uint64, ok bool) {
	if !g.usesLeases() || g.awaitsTime() {
		return 0, false
	}
	index, ok = g.replica.Leased(now)
	return max(index, mustShow), ok
}

// readFresh answers o at level Fresh. It returns false if the read needs the leader.
func (g *group) readFresh(o op.Read, reply op.Replier) bool {
	res, ok := g.latestHere(o)
	if ok {
		reply.Reply(res)
	}
	return ok
}

// answerIdle answers a write that changes nothing. It returns false if the write must go to the log. No
// earlier try of the write may have reached the log: it may be what the state shows.
func (g *group) answerIdle(o op.Op, reply op.Replier) bool {
	write, ok := o.(op.Idler)
	if !ok || !write.MayIdle() {
		return false
	}
	trial := op.Trial{Idler: write}
	res, ok := g.latestHere(&trial)
	if ok = ok && trial.Idles; ok {
		reply.Reply(res)
	}
	return ok
}

// latestHere reads the latest state, if this node can do so without asking others.
func (g *group) latestHere(o op.Read) (res op.Result, ok bool) {
	if scan, ok := o.(op.Scan); ok {
		return g.scanHere(scan)
	}
	named, ok := o.(op.Keyful)
	if !ok {
		return res, false // it may read anything
	}
	var must uint64
	for i := range named.NumSlots() {
		must = max(must, g.mustShow(g.hash.SlotAt(named, i), g.hash.KeyAt(named, i)))
	}
	if o.Code() == op.CodeGet {
		must = g.passUncommitted(must)
	}
	index, ok := g.fresh(time.Now(), must)
	if !ok {
		return res, false
	}
	return g.fsm.ReadAt(index, o, g.leaderClock(g.clock()), g.hint)
}

// scanHere is latestHere for a scan. The result's index shows the latest state of the whole group.
func (g *group) scanHere(o op.Scan) (res op.Result, ok bool) {
	index, ok := g.fresh(time.Now(), 0)
	if !ok {
		return res, false
	}
	visible := g.received.Load()
	if g.fsm.Applied() < visible && g.replica.Leads() { // nobody has seen the entries in flight
		visible = g.replica.Status().Commit
	}
	return g.fsm.ReadAt(max(index, visible), o, g.leaderClock(g.clock()), g.hint)
}

// reader serves the reads that involve several groups or another node.
type reader struct {
	replicas *replicaSet
	leaders  *leaders
	self     string
	peers    *peerClient
	health   *health.Monitor
	clock    func() int64
	current  func() *placement.Map

	lookups   sync.Pool    // of *raftfsm.Lookups, for reuse
	forwarded atomic.Int64 // reads of groups without a replica here

	mu      sync.RWMutex
	remotes map[uint64]*remoteReads // by group
	closed  bool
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
	groups := rd.replicas.rlock()
	defer rd.replicas.runlock()
	leases := leases{clock: clock}
	for i := range asked {
		a := &asked[i]
		if movedSince(m, a.Epoch, a.Slot) {
			return
		}
		g := groups[m.GroupOf(a.Slot)]
		if g != nil && a.Fresh {
			l := leases.of(g)
			if !l.valid {
				return
			}
			if a.Bound, a.Now = l.index, l.clock; !l.whole {
				must := g.mustShow(a.Slot, a.Key)
				if len(asked) == 1 {
					must = g.passUncommitted(must)
				}
				a.Bound = max(a.Bound, must)
			}
		}
		if g == nil || !g.answers(a.Bound) {
			return
		}
		l.Add(g.fsm, a, g.hint)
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
	group *group
	index uint64 // see group.fresh
	valid bool
	whole bool  // the state shows all that was received, so the marks need no look
	clock int64 // the leader's
}

func (l *leases) of(g *group) *lease {
	for i := range l.known {
		if l.known[i].group == g {
			return &l.known[i]
		}
	}
	if l.now.IsZero() {
		l.now = time.Now()
	}
	x := &l.known[l.next%len(l.known)]
	l.next++
	x.group, x.clock = g, g.leaderClock(l.clock)
	received := g.received.Load()
	x.index, x.valid = g.fresh(l.now, 0)
	if x.whole = g.fsm.Applied() >= received; x.whole {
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
	switch g := rd.replicas.group(group); {
	case g == nil:
		reply.Reply(op.Fail(op.Unavailable("this node has no replica of group %d", group)))
	case g.replica.Leads():
		g.latest(reply)
	default:
		rd.remote(group).add(remoteRead{reply: reply})
	}
}

// latest answers with the index up to which the leader's state is the latest, and with the leader's
// time as the Number. Only the leader can do this.
func (g *group) latest(reply op.Replier) {
	g.replica.ReadIndex(func(index uint64, err error) {
		if err != nil {
			reply.Reply(op.Fail(g.unread(err)))
		} else {
			reply.Reply(op.Result{Index: index, Number: g.clock()})
		}
	})
}

// askLeases asks another node for leases of groups that it leads.
func (rd *reader) askLeases(ctx context.Context, leader string, claims []consensus.Claim) []uint64 {
	indexes, now := rd.peers.lease(ctx, leader, claims)
	for i := range indexes {
		if g := rd.replicas.group(claims[i].Group); g != nil {
			g.noteLeaderClock(now)
		}
	}
	return indexes
}
