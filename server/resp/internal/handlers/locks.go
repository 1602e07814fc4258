package handlers

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// Locks whose tokens the cluster checks. Redis has no such commands.

// locks returns a client of the cluster that shares what this connection has seen.
func (c *Client) locks() *client.Client {
	return direct.Within(c.server.cfg.Cluster, c.session.Options.Seen, c.session.User())
}

// millisecondsOf returns a time of at least least ms.
func millisecondsOf(field string, arg []byte, least int64) (time.Duration, error) {
	ms, ok := number.ParseInteger(arg)
	switch {
	case !ok:
		return 0, wire.ErrNotInteger
	case ms < least || ms > op.MaxLease:
		return 0, wire.ErrorOf(op.Invalid(field, "is %d ms; it must lie between %d and %d", ms, least, int64(op.MaxLease)))
	}
	return time.Duration(ms) * time.Millisecond, nil
}

func tokenOf(arg []byte) (uint64, error) {
	token, err := strconv.ParseUint(string(arg), 10, 64)
	if err != nil || token == 0 {
		return 0, wire.Error("ERR the token is the number that RR.LOCK has returned")
	}
	return token, nil
}

// Lock is RR.LOCK name ms [WAIT ms] [SHARED]. The answer is null if the lock is busy.
func Lock(c *Client, q command.Request, r *wire.Reply) error {
	ttl, err := millisecondsOf("ttl", q.Args[1], op.MinLease)
	if err != nil {
		return err
	}
	var wait time.Duration
	opts := []client.LockOption{client.LockTTL(ttl)}
	for rest := q.Args[2:]; len(rest) > 0; {
		switch option := strings.ToLower(string(rest[0])); {
		case option == "wait" && len(rest) > 1:
			if wait, err = millisecondsOf("wait", rest[1], 0); err != nil {
				return err
			}
			rest = rest[2:]
		case option == "shared":
			opts, rest = append(opts, client.Shared()), rest[1:]
		default:
			return wire.ErrSyntax
		}
	}
	ctx, cancel := c.session.Time.ForWait(c.server.cfg.CommandTimeout + wait)
	defer cancel()
	mayBlock := c.failover.MayBlock()
	if wait > 0 {
		var leave context.CancelFunc
		ctx, leave = context.WithCancel(ctx)
		defer leave()
		defer context.AfterFunc(mayBlock, leave)()
	}
	var g client.Grant
	acquire := func() { g, err = c.locks().Acquire(ctx, string(q.Args[0]), append(opts, client.LockWait(wait))...) }
	if wait > 0 {
		c.pipeline.Block(acquire)
	} else {
		acquire()
	}
	switch {
	case errors.Is(err, client.ErrBusy):
		r.Null()
	case err != nil && wait > 0 && mayBlock.Err() != nil:
		return pipeline.ErrDismissed
	case err != nil:
		return wireErrorOf(err)
	default:
		r.Integer(int64(g.Token))
	}
	return nil
}

// held answers 1, or 0 if err says that the lock is not held.
func held(r *wire.Reply, err error) error {
	if err != nil && !errors.Is(err, client.ErrFenced) {
		return wireErrorOf(err)
	}
	r.Flag(err == nil)
	return nil
}

// Extend is RR.EXTEND name token ms.
func Extend(c *Client, q command.Request, r *wire.Reply) error {
	token, err := tokenOf(q.Args[1])
	if err != nil {
		return err
	}
	ttl, err := millisecondsOf("ttl", q.Args[2], op.MinLease)
	if err != nil {
		return err
	}
	ctx, cancel := c.limited()
	defer cancel()
	return held(r, c.locks().Renew(ctx, string(q.Args[0]), token, ttl))
}

// Unlock is RR.UNLOCK name token.
func Unlock(c *Client, q command.Request, r *wire.Reply) error {
	token, err := tokenOf(q.Args[1])
	if err != nil {
		return err
	}
	ctx, cancel := c.limited()
	defer cancel()
	return held(r, c.locks().Release(ctx, string(q.Args[0]), token))
}

// Fenced is RR.FENCED name token COMMAND …, for commands that are one operation.
func Fenced(c *Client, q command.Request, r *wire.Reply) error {
	token, err := tokenOf(q.Args[1])
	if err != nil {
		return err
	}
	inner := q
	inner.Spec = c.server.cfg.Catalog.Find(q.Args[2])
	inner.Args = q.Args[3:]
	switch {
	case inner.Spec == nil:
		return wire.Error("ERR unknown command after the token")
	case !command.Fits(inner.Arity, 1+len(inner.Args)):
		return wire.ErrArity(inner.Name)
	}
	if why := inner.Forbidden(c.session.User()); why != "" {
		return why
	}
	inner.Enter()
	if err := inner.CheckKeys(c.session.User()); err != nil {
		return wire.ErrorOf(err)
	}
	var o op.Op
	var render command.Render
	if inner.Op != nil {
		if o, render, err = inner.Op(inner); err != nil {
			return err
		}
	}
	if o == nil {
		return wire.Error("ERR this command cannot be executed under a lock; use commands that change one key, such as SET, DEL and INCR")
	}
	ctx, cancel := c.limited()
	defer cancel()
	opts := c.session.Options
	opts.Fence = &caller.Fence{Name: q.Args[0], Token: token}
	render(r, c.pipeline.Do(ctx, o, opts))
	return nil
}

// wireErrorOf converts an error of the Go client.
func wireErrorOf(err error) error {
	if refused, ok := errors.AsType[*op.Error](err); ok {
		return wire.ErrorOf(refused)
	}
	return wire.ErrorOf(op.Unavailable("%v", err))
}
