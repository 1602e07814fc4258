package shard

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Users returns the directory of the cluster's users. It follows the cluster map.
func (n *Node) Users() *access.Directory { return n.cluster.users }

// setUser changes a user. before is what the user must be like, or nil; see op.ChangeUser.
func (a *admin) setUser(ctx context.Context, o op.SetUser, before *access.Account) op.Result {
	c := meta.Command{User: &o.Account, Revoke: o.Revoke, UserBefore: before}
	if o.Remove {
		c = meta.Command{LoseUser: o.Account.Name, UserBefore: before}
	}
	if level := a.current().FeatureLevel; (o.Account.Limits != access.Limits{}) && level < op.Revocation || o.Account.Scripts != 0 && level < op.ScriptTime {
		return op.Fail(op.Invalid("user", "cannot have limits yet: update all nodes, then run ringraft cluster upgrade"))
	}
	return a.spread(ctx, c)
}

// spread changes who is trusted, and waits until the other nodes know it.
func (a *admin) spread(ctx context.Context, c meta.Command) op.Result {
	p := a.changeMap(ctx, c)
	if p.Err() == nil { // also if it is unmet: the caller then reads the user again
		a.awaitMap(ctx, p.Epoch)
	}
	return p.OpResult()
}

// spreadTime is how long to wait until all nodes that can be reached have a new map.
const spreadTime = 2 * time.Second

// awaitMap waits until they have that of an epoch, or a newer one. So a user who was removed has no rights anywhere when that is acknowledged.
func (a *admin) awaitMap(ctx context.Context, epoch uint64) {
	ctx, cancel := context.WithTimeout(ctx, spreadTime)
	defer cancel()
	inParallel(a.current().Nodes, func(_ int, node placement.Node) {
		for try := 0; node.ID == a.self || a.peers.Reachable(node.ID); try++ {
			var newer []byte
			if err := a.ask(ctx, node.ID, callMap, epoch-1, &newer); err == nil && len(newer) > 0 || pauses.Pause(ctx, try) != nil {
				return
			}
		}
	})
}

// ownsSession reports whether the session that a request uses or closes was opened by the same user. Otherwise one user could
// answer the writes of another one.
func (g *group) ownsSession(req op.Request) bool {
	id := req.Session
	if o, closes := req.Op.(op.CloseSession); closes {
		id = o.Session
	}
	owner, known := g.fsm.SessionOwner(id)
	return !known || owner == req.Owner
}

const (
	// shownChange is how many bytes of a change are logged.
	shownChange = 200
	// refusalPause is the least time between two refused changes that are logged, so that nobody can fill the log.
	refusalPause = time.Second
)

// logChange logs who has changed the cluster or its users.
func (a *admin) logChange(req op.Request, err *op.Error) {
	if op.Has(req.Op, op.ReadOnly) {
		return
	}
	if last, now := a.refusal.Load(), time.Now().UnixNano(); err != nil && (now-last < int64(refusalPause) || !a.refusal.CompareAndSwap(last, now)) {
		return
	}
	change := fmt.Sprintf("%.*s", shownChange, fmt.Sprintf("%+v", req.Op))
	switch {
	case err.Is(op.ErrUnknownOutcome):
		a.log.Info("the cluster may have been changed", "user", req.By, "operation", req.Op.Code(), "change", change, "err", err)
	case err != nil:
		a.log.Info("a change of the cluster was refused", "user", req.By, "operation", req.Op.Code(), "change", change, "err", err)
	default:
		a.log.Info("the cluster was changed", "user", req.By, "operation", req.Op.Code(), "change", change)
	}
}

// accountsOf returns all users without their secrets.
func accountsOf(m placement.Map) []access.Account {
	all := slices.Clone(m.Users)
	for i := range all {
		all[i].Secrets = nil
	}
	return all
}
