package shard

import (
	"context"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// applyAccess follows the cluster map in who is trusted, and which keys are pinned.
func (v *clusterView) applyAccess(m placement.Map) {
	if len(m.Users) == 0 {
		m.Users = v.cfg.Users
	}
	if m.Epoch >= v.joined { // a node that joins gets all older maps, and the first ones let anybody in
		v.users.Set(m.Users)
	}
	v.cfg.Revoke(m.Revoked)
	v.cfg.Pin(m.Pinned)
}

// An invitation is a record that ends by itself.
func invitation(id []byte) []byte { return op.AttachedKey(op.SlotOf(id), op.InviteKind, id) }

func (a *admin) invite(ctx context.Context, o op.Invite) op.Result {
	return op.Result{Err: a.do(ctx, op.Set{Key: invitation(o.ID), Value: o.Sealed, TTL: o.TTL, Rationed: true}, nil).Err}
}

// accept gives an invitation to the first who asks for it. It reads first: strangers must not be able to fill the log.
func (a *admin) accept(ctx context.Context, o op.Accept) op.Result {
	res := a.do(ctx, op.Get{Key: invitation(o.ID)}, nil)
	if res.Err == nil && res.Found {
		removed := a.do(ctx, op.Delete{Key: invitation(o.ID)}, nil)
		res.Err, res.Found = removed.Err, removed.Found
	}
	switch {
	case res.Err != nil:
		return op.Fail(res.Err)
	case !res.Found:
		return op.Fail(&op.Error{Kind: op.KindForbidden, Message: "the token was already used, or has expired: ask for another one"})
	}
	return op.Result{Value: res.Value}
}
