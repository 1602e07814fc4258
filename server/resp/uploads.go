package resp

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// An argument may arrive in a file. It is loaded once its whole command is known, or at EXEC. If that needs an eviction, the budget first
// asks what the commands will store. See docs/decisions/0096-memory-of-nodes.md.

// readCommand returns the next command once it has its memory. The errors are those of wire.Reader.Next.
func (c *conn) readCommand() ([][]byte, error) {
	queued := len(c.input.Uploads)
	c.input.Queued = c.session.QueuedBytes()
	args, err := c.input.Next()
	if err != nil {
		return nil, err
	}
	c.input.complete = args
	if len(c.input.Uploads) > 0 {
		err = c.loadUploads(c.server.catalog.Find(args[0]), queued)
	}
	if err == nil && c.input.Size > budget.Allowance {
		err = c.reserveArguments(c.purposeOf(c.server.catalog.Find(args[0])))
	}
	c.input.complete = nil
	return args, err
}

// loadUploads loads what a command needs now. The first so many uploads belong to queued commands. cmd is nil if it is unknown.
func (c *conn) loadUploads(cmd *command.Spec, queued int) error {
	switch {
	case cmd == nil, c.session.InMulti() && cmd.Has(command.DenyOOM|command.Script) && !c.server.monitors.any():
		for _, u := range c.input.Uploads[queued:] {
			c.input.Size -= u.Missing()
		}
		return nil
	case c.session.InMulti() && cmd.Has(command.RunsQueue):
		return c.loadQueue()
	}
	_, err := c.input.LoadUploads(c.purposeOf(cmd), queued)
	return err
}

// purposeOf returns what a complete command needs the memory of its arguments for. cmd may be nil. The executor runs long commands and
// transactions, and reserves for their commits itself.
func (c *conn) purposeOf(cmd *command.Spec) budget.Purpose {
	long := c.input.HasLongValues()
	switch {
	case cmd == nil, cmd.Has(command.ReadOnly):
		return budget.Computing
	case cmd.Has(command.DenyOOM) && !c.session.InMulti() && (long || !wire.IsLong(c.input.Size)):
		return budget.Storing
	case long, cmd.Has(command.Deletes):
		return budget.Changing
	}
	return budget.Computing
}

// purposeOfQueue returns what the queued commands need their memory for.
func (c *conn) purposeOfQueue() budget.Purpose {
	if c.session.QueuesMostlyDeletes() || c.session.QueuesLongValues() || c.input.HasLongUploads() {
		return budget.Changing
	}
	return budget.Computing
}

// loadQueue ends the transaction if it fails, as EXEC does.
func (c *conn) loadQueue() error {
	added, err := c.input.LoadUploads(c.purposeOfQueue(), 0)
	if err != nil {
		c.session.Discard()
		return err
	}
	c.session.Account.Keep()
	c.input.Begin()
	c.session.GrowQueue(added)
	return nil
}

func (c *conn) releaseUnusedUploads() {
	if len(c.input.Uploads) == 0 {
		return
	}
	if _, aborted := c.session.Queued(); aborted || !c.session.InMulti() {
		c.input.ReleaseUploads(0)
	}
}

// claimOfInput describes the queued commands, and the present one as far as it has arrived.
func (c *conn) claimOfInput(*stream.Upload) claim.Claim {
	queued, aborted := c.session.Queued()
	if aborted {
		return claim.Claim{Refusal: op.Invalid("transaction", "is discarded because of previous errors")}
	}
	estimate := command.Estimate{Measure: c.input.Measure}
	for _, q := range queued {
		estimate.Add(q)
	}
	q, known := c.presentRequest()
	if known {
		if err := c.checkRights(q); err != nil {
			return claim.Claim{Refusal: err}
		}
		estimate.Add(q)
	}
	described := estimate.Claim()
	if c.session.InMulti() {
		complete := known && q.Has(command.RunsQueue) // otherwise a later command may free memory
		described.Uncertain = described.Uncertain || !complete || c.session.Watches()
	}
	return described
}

// presentRequest returns a copy of the command that is being read, if it has its required arguments.
func (c *conn) presentRequest() (q command.Request, known bool) {
	args := c.input.complete
	if args == nil {
		args = c.input.Arrived()
	}
	if len(args) == 0 {
		return q, false
	}
	cmd := c.server.catalog.Find(args[0])
	if cmd == nil || len(args) < max(cmd.Arity, -cmd.Arity) {
		return q, false
	}
	q = command.Request{Spec: cmd, Args: slices.Clone(args[1:]), DB: c.session.DB()}
	q.Enter()
	return q, true
}

// checkRights has those checks of admit that depend on the user, and spends nothing of its rate.
func (c *conn) checkRights(q command.Request) *op.Error {
	u := c.session.User()
	why := q.Forbidden(u)
	if q.Has(command.Script|command.ForScripts) && !u.MayAll() && !u.May(access.Script) {
		why = wire.NoPermission(access.Script)
	}
	if why != "" {
		c.logDenial("command", q.Name, why)
		return &op.Error{Kind: op.KindForbidden, Message: strings.TrimPrefix(string(why), "NOPERM ")}
	}
	err := q.CheckKeys(u)
	if err != nil {
		reason, object := deniedObject(q, u)
		c.logDenial(reason, object, wire.ErrorOf(err))
	}
	return err
}
