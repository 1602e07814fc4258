package resp

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// MULTI, EXEC and WATCH. Package session has the transaction.

const errNotInMulti = wire.Error("ERR Command not allowed inside a transaction")

func multiCommands() []row {
	return []row{
		{Name: "multi", Arity: 1, ACL: "transaction", Summary: "Queues the following commands until EXEC.",
			Flags: ofConnection | command.NotQueued, Shown: "+allow_busy", class: pipeline.Local, serve: beginMulti},
		{Name: "exec", Arity: 1, ACL: "transaction", Summary: "Runs the commands that were queued after MULTI, at one instant.",
			Flags: command.NoScript | command.Loading | command.Stale | command.NotQueued | command.RunsQueue, class: pipeline.Data},
		{Name: "discard", Arity: 1, ACL: "transaction", Summary: "Drops the commands that were queued after MULTI.",
			Flags: ofConnection | command.NotQueued, Shown: "+allow_busy", class: pipeline.Local, serve: discard},
		{Name: "watch", Arity: -2, ACL: "transaction", Summary: "Lets the next EXEC fail if one of these keys changes.",
			Flags: ofConnection | command.NotQueued | command.ReadsKeys | command.Watches, Keys: command.AllKeys, KeyFlags: "RO", Use: command.NoUse,
			Shown: "+allow_busy", class: pipeline.Local, serve: watch},
		{Name: "unwatch", Arity: 1, ACL: "transaction", Summary: "Ends WATCH for all keys.",
			Flags: ofConnection, Shown: "+allow_busy", class: pipeline.Local, serve: unwatch},
	}
}

func beginMulti(c *conn, _ command.Request, r *wire.Reply) error {
	if c.session.InMulti() {
		return wire.Error("ERR MULTI calls can not be nested")
	}
	c.session.BeginMulti()
	r.OK()
	return nil
}

func discard(c *conn, q command.Request, r *wire.Reply) error {
	if !c.session.InMulti() {
		return wire.Error("ERR DISCARD without MULTI")
	}
	return unwatch(c, q, r)
}

func unwatch(c *conn, _ command.Request, r *wire.Reply) error {
	c.session.Discard()
	r.OK()
	return nil
}

func watch(c *conn, q command.Request, r *wire.Reply) error {
	if c.session.InMulti() {
		return wire.Error("ERR WATCH inside MULTI is not allowed")
	}
	c.pipeline.FlushWritesOf(q.Args)
	r.OK()
	return c.session.Watch(&c.server.watcher, q.Args)
}

// noteRefusedWatch lets EXEC fail if a limit of the user keeps a WATCH from running.
func noteRefusedWatch(c *conn, q command.Request) {
	if q.Has(command.Watches) && !c.session.InMulti() {
		q.Enter()
		c.session.AddWatched(q.Args)
	}
}

// queue stores a command for EXEC.
func (c *conn) queue(q command.Request) {
	err := c.server.rowOf(q).checkQueued(q)
	before := c.session.QueuedBytes()
	if err == nil {
		err = c.session.Queue(q)
	}
	if err == nil && c.session.QueuedBytes()/budget.Allowance > before/budget.Allowance {
		err = c.reserveForQueue()
	}
	if err != nil {
		c.refuse(q, err)
		return
	}
	c.pipeline.AddReply(append(reuse.Empty(c.scratch[:]), "+QUEUED\r\n"...))
}

// reserveForQueue reserves the memory of the next queued commands.
func (c *conn) reserveForQueue() error {
	if err := c.input.Await(c.purposeOfQueue(), 2*budget.Allowance); err != nil {
		c.session.DropQueue()
		return wire.NoMemory(err)
	}
	return nil
}

// checkQueued refuses a command that is sure to fail. It must not wait for EXEC, where the others would run without it.
func (r *row) checkQueued(q command.Request) error {
	switch {
	case q.Has(command.NoMulti):
		return errNotInMulti
	case r.unsupported:
		return r.serve(nil, q, nil)
	case r.subcommands == nil || len(q.Args) == 0:
		return nil
	case q.Is(command.StartsPause):
		return errNotInMulti
	}
	if _, why := r.subcommand(q); why != "" {
		return why
	}
	return nil
}

// execTransaction is EXEC. It makes the queued commands one unit of the pipeline.
func (c *conn) execTransaction(q command.Request) {
	if !c.session.InMulti() {
		c.runLocal(q, failWith(wire.Error("ERR EXEC without MULTI")))
		return
	}
	t := c.session.EndMulti()
	if err := checkTransaction(t, c.session); err != nil {
		t.Close()
		c.runLocal(q, failWith(err))
		return
	}
	q.DB = c.session.DB()
	t.Lasting = slices.ContainsFunc(t.Commands, isLasting)
	class := pipeline.Data
	if t.DB != q.DB || slices.ContainsFunc(t.Commands, needsSession) { // the next command must not be read before it has run
		class = pipeline.Barrier
	}
	c.pipeline.AddTransaction(q, t, class)
}

func checkTransaction(t *session.Transaction, s *session.Session) error {
	if t.Aborted {
		return wire.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	if s.ClusterPort {
		if err := checkOneSlot(t.Commands); err != nil {
			return err
		}
	}
	mayRunAgain := t.Watches() || slices.ContainsFunc(t.Commands, usesKeys) || slices.ContainsFunc(t.Commands, flushes)
	for _, q := range t.Commands {
		if mayRunAgain && isLasting(q) {
			return command.Discarded("'" + q.FullName() + "' cannot be undone; send it outside of the transaction")
		}
		if why := q.Forbidden(s.User()); why != "" { // the rules have changed since it was queued
			return command.Discarded(string(why))
		}
	}
	if s.Tracking == nil && tracksTooLate(t.Commands) {
		return command.Discarded("its reads would not be tracked; send CLIENT TRACKING before MULTI")
	}
	return nil
}

func usesKeys(q command.Request) bool { return q.Op != nil || q.Run != nil }

func isLasting(q command.Request) bool { return q.Is(command.Lasting) }

func flushes(q command.Request) bool { return q.Has(command.Flushes) }

// needsSession reports whether a queued command may read or change the state of its connection.
func needsSession(q command.Request) bool { return !usesKeys(q) && !q.Has(command.Stateless) }

// tracksTooLate reports whether a transaction turns on the tracking of keys, and then reads. Those reads would not be tracked.
func tracksTooLate(commands []command.Request) bool {
	on := slices.IndexFunc(commands, func(q command.Request) bool {
		has := func(word string) bool {
			return slices.ContainsFunc(q.Args, func(arg []byte) bool { return strings.EqualFold(string(arg), word) })
		}
		return q.Is(command.SetsTracking) && has("on") && !has("bcast")
	})
	return on >= 0 && slices.ContainsFunc(commands[on:], func(q command.Request) bool { return q.Has(command.ReadOnly | command.Script) })
}
