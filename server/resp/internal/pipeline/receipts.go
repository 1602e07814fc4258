package pipeline

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A write that a client has sent after the reply to a pop is a receipt for the popped elements. This file commits the receipt no later than
// that write, so they cannot return once the write has taken effect. See package delivery.

func (u *unit) isReceipt() bool {
	return u.kind == write || u.kind == barrier && (u.blocks || u.flags&command.Write != 0)
}

// confirmBefore commits the receipts that a unit gives, or refuses the unit. A blocking pop shares their commit instead: unless it gets its
// reply, it is taken back too. The caller then awaits the result before that reply.
func (p *Pipeline) confirmBefore(u *unit) (shared *delivery.Confirmation) {
	if !p.mayGetReceipt || !u.isReceipt() {
		return nil
	}
	var keys [][]byte
	keys, p.mayGetReceipt = p.deliveries.Received()
	switch {
	case len(keys) == 0:
		return nil
	case u.blocks && u.delivers && p.front.Deliveries.Covers(u.KeyArgs()...):
		return p.deliveries.StartConfirmation(keys)
	}
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	err := p.deliveries.Confirm(ctx, keys)
	if err != nil {
		p.refuse(u, wire.ErrorOf(op.Unavailable("the receipt of this connection's last pop is not committed: %v", err)))
	}
	return nil
}

func (p *Pipeline) awaitConfirmation(shared *delivery.Confirmation) {
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	shared.Await(ctx)
}

// noteEndOfInput is called after a batch. A command that is waiting now was sent before the replies, so it is no receipt.
func (p *Pipeline) noteEndOfInput() {
	if p.mayGetReceipt && !p.client.HasInput() {
		p.deliveries.NoteQuiet()
	}
}
