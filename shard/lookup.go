package shard

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// LookUp answers the reads in asked, in order. It stops at the first that cannot be answered at
// once, or when answer returns false because there is no more room. It returns how many it has
// answered. Pass the others to Serve. answer must not block, and must not keep memory of res.
func (n *Node) LookUp(asked []op.Lookup, answer func(i int, res *op.Result) (more bool)) int {
	return n.reader.lookUp(asked, answer)
}

// reader serves the reads that involve several groups or another node.
type reader struct {
	replicas *replicaSet
	self     string
	peers    *peerClient
	health   *health.Monitor
	clock    func() int64
	current  func() *placement.Map

	lookups sync.Pool // of *raftfsm.Lookups, for reuse

	mu      sync.RWMutex
	remotes map[uint64]*remoteReads // by group
	closed  bool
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
				a.Bound = max(a.Bound, g.mustShow(a.Slot, a.Key))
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
