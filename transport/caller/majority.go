package caller

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
)

// This file ends calls to a group without a majority before their deadline. See docs/decisions/0026-one-diagnosis.md.
//
//   - A caller within a node believes that node, since it reaches the same others.
//   - A client may have asked a node that is cut off. It believes the refusal once each replica has refused too, or has not answered.
//     That node is then the outage's witness: later calls ask only it, while a probe keeps asking the replicas.
//   - A write that may have been applied continues, since it can still learn its outcome.
//   - So does a client's call with a long time limit. Programs choose one to outlast an outage.

// usualLimit is the default time limit of the Go client and the command line.
const usualLimit = 5 * time.Second

// evidence collects the failed attempts of a call, to tell whether its group has a majority.
type evidence struct {
	group   *group
	failed  uint64    // bit i: replicas[i] has refused for lack of a majority, or has not answered
	refusal *op.Error // the last such refusal, or nil
	witness node      // that has sent it
}

// note adds an attempt. answer is nil if there was none.
func (e *evidence) note(g *group, n node, answer *op.Error) {
	i := slices.Index(g.replicas, n)
	isOwnNode := g.atHand && i == 0 // it names any voter while it knows no leader
	contradicts := answer != nil && !answer.NoMajority() && !isOwnNode
	if e.group != g || contradicts {
		*e = evidence{group: g}
	}
	if answer.NoMajority() {
		e.refusal = answer
		e.witness = n
	} else if n == e.witness {
		e.refusal = nil
	}
	if i >= 0 && !contradicts {
		e.failed |= 1 << i
	}
}

// covers reports whether none of the first replicas can serve.
func (e *evidence) covers(replicas int) bool {
	for i, n := range e.group.replicas[:replicas] {
		unreachable := e.group.atHand && n.lost()
		if e.failed&(1<<i) == 0 && !unreachable {
			return false
		}
	}
	return true
}

// checkMajority learns from a failed attempt. It returns the refusal if the group is known to have no majority, or else nil.
func (a *call) checkMajority(answer *op.Error) *op.Error {
	if a.group == a.table.meta {
		return nil
	}
	if answer.NoMajority() && a.believes(a.node) {
		return answer
	}
	if a.node == a.witness() { // it has failed, or no longer refuses
		a.caller.outages.setWitness(a.group.id, nil)
	}
	e := &a.evidence
	e.note(a.group, a.node, answer)
	isClient := a.caller.inside == nil
	if isClient && answer.NoMajority() {
		a.caller.outages.watch(a.group.id)
	}
	candidates := len(a.group.replicas)
	if a.needsLeader() {
		candidates = a.group.voters
	}
	switch {
	case !e.covers(candidates):
		return nil
	case isClient && e.refusal != nil:
		a.caller.outages.setWitness(a.group.id, e.witness)
	case isClient && slices.Contains(a.group.replicas, a.node):
		a.walk.named = a.table.outsider(a.group) // no replica is left to name the cause
	}
	return e.refusal
}

// believes reports whether the refusal of one node ends the call.
func (a *call) believes(n node) bool {
	switch {
	case spans(a.req.Op): // doSpanning checks it
		return true
	case a.caller.inside != nil:
		return a.needsLeader() && n == a.caller.inside.here
	}
	return n == a.witness()
}

// witness returns the node to ask first during an outage, or nil.
func (a *call) witness() node {
	o := a.caller.outages.of(a.group.id)
	if o == nil || !a.needsLeader() || a.outlastsOutage() {
		return nil
	}
	if n := o.witness.Load(); n != nil {
		return *n
	}
	return nil
}

func (a *call) needsLeader() bool { return !a.readOnly || a.opts.Level >= op.Linearizable }

// outlastsOutage reports whether the call continues although its group has no majority.
func (a *call) outlastsOutage() bool {
	if o, ok := a.req.Op.(interface{ OutlastsOutage() bool }); ok && o.OutlastsOutage() {
		return true
	}
	if a.hasLongLimit && !spans(a.req.Op) { // doSpanning waits with probes, which lock no keys
		return true
	}
	return a.opts.patient || a.doubtful || a.waits()
}

// mustArrive reports whether a node's own operation completes work that has begun, such as a transaction that holds locks.
func mustArrive(o op.Op) bool {
	if decide, ok := o.(txnop.Decide); ok {
		return !decide.Commit
	}
	return o.Code() != op.CodePrepare && !op.Has(o, op.ReadOnly)
}

// outsider returns any node without a warm replica of a group, or nil.
func (t *table) outsider(g *group) node {
	var others []node
	for _, member := range t.cluster.Nodes {
		n := t.nodes[member.ID]
		if member.State != placement.Lost && !n.lost() && !slices.Contains(g.replicas, n) {
			others = append(others, n)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return others[rand.IntN(len(others))]
}

// probeGroups returns the error of the first group of a transaction that serves no read, or nil.
func (c *Caller) probeGroups(ctx context.Context, o txnop.Txn) *op.Error {
	t := c.newest()
	probed := map[*group]bool{}
	for i := range o.NumSlots() {
		slot := t.cluster.Hash.SlotAt(o, i)
		if probed[t.slots[slot]] {
			continue
		}
		probed[t.slots[slot]] = true
		res := c.do(ctx, probeOf(slot), Options{User: access.System, Level: op.Linearizable})
		if res.Err != nil {
			return res.Err
		}
	}
	return nil
}
