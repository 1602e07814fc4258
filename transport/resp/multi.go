package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// MULTI, EXEC and DISCARD. See watch.go for WATCH.

const (
	// Limits of a transaction: maxQueued commands, maxQueuedBytes of arguments, and maxWatched
	// watched keys.
	maxQueued      = 1 << 20
	maxQueuedBytes = wire.MaxRequest
	maxWatched     = op.MaxTxnKeys
	// A transaction with more than sharedQueuedBytes does not try to share a commit: that run would be too long, and wasted.
	sharedQueuedBytes = 512 << 10
	// queuedCost is the memory of a queued command in bytes, without its arguments.
	queuedCost = 64
)

// errWatch is the error if a watched key has changed.
const errWatch = wire.Error("a watched key has changed")

const errAnswersLost = wire.Error("UNKNOWN the transaction was carried out, but its answers are lost")

// multi is the transaction of a connection, from MULTI to EXEC.
type multi struct {
	open    bool // after MULTI
	spoiled bool // a command was refused, so EXEC will fail
	queue   []command.Request
	weight  int               // of queue, see weightOf
	db      command.DB        // of the next command to be queued. The connection gets it if EXEC succeeds
	bytes   int               // memory of the queue and the watched keys
	watches int               // number of keys that the client watches
	watched map[string]uint64 // versions by key; 0 if there was no record. Only the reader uses it
	// overfull says that WATCH has failed for keys that watched has no room for.
	overfull bool
}

func multiCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "multi", Arity: 1, Flags: ofConnection | command.NotQueued, Summary: "Starts a transaction."}, serve: beginMulti},
		{Spec: command.Spec{Name: "exec", Arity: 1, Flags: command.NoScript | command.Loading | command.Stale | command.NotQueued | command.RunsQueue, Summary: "Executes all commands in a transaction."}, serve: execMulti},
		{Spec: command.Spec{Name: "discard", Arity: 1, Flags: ofConnection | command.NotQueued, Summary: "Discards a transaction."}, serve: discard},
		{Spec: command.Spec{Name: "watch", Arity: -2, Flags: ofConnection | command.NotQueued | command.ReadsKeys, Keys: command.AllKeys, Summary: "Monitors changes to keys to determine the execution of a transaction."}, serve: watch},
		{Spec: command.Spec{Name: "unwatch", Arity: 1, Flags: ofConnection, Summary: "Forgets about watched keys of a transaction."}, serve: unwatch},
	}
}

// queue stores a command for EXEC.
func (c *conn) queue(q command.Request) {
	m := c.multi
	m.bytes += queuedCost
	for _, a := range q.Args {
		m.bytes += len(a) + wire.ArgCost
	}
	db, err := q.NextDB()
	switch why := c.server.refusal(&m, q); {
	case why != "":
		c.refuse(why)
	case err != nil: // Redis would go on, and write into the database before
		c.refuse(wire.Error(err.Error()))
	default:
		m.queue, m.db = append(m.queue, q), db
		m.weight += weightOf(&q, c.in.Size)
		c.setMulti(m)
		c.answer(func(r *wire.Reply) { r.Simple("QUEUED") })
	}
}

// refusal returns why a command cannot be queued, or "". A command that is sure to fail must not wait for EXEC, where the others would run
// without it.
func (s *Server) refusal(m *multi, q command.Request) wire.Error {
	switch row := s.rowOf(q); {
	case len(m.queue) == maxQueued || m.bytes > maxQueuedBytes:
		return wire.Error(fmt.Sprintf("ERR the transaction is too long: the limits are %d commands and %d bytes", maxQueued, maxQueuedBytes))
	case q.Has(command.NoMulti):
		return "ERR Command not allowed inside a transaction"
	case row.unsupported:
		return wire.Error(row.serve(nil, q, nil).Error())
	case s.fullName(q) == "client|pause":
		return errClientPause
	case row.subcommands != nil && len(q.Args) > 0:
		_, why := row.subcommand(q)
		return why
	}
	return ""
}

// administers reports whether a command changes settings, users or functions. That takes effect at once, not with the commit.
func (s *Server) administers(q command.Request) bool {
	switch s.fullName(q) {
	case "config|set", "acl|setuser", "acl|deluser", "function|load", "function|delete", "function|flush", "function|restore":
		return true
	}
	return false
}

// mayFail reports whether the transaction uses keys, so that an attempt may fail after its commands have run.
func (m *multi) mayFail() bool {
	return len(m.watched) > 0 || slices.ContainsFunc(m.queue, func(q command.Request) bool { return q.Op != nil || q.Run != nil })
}

// tracksTooLate reports whether the transaction turns on the tracking of keys, and then reads. Those reads would not be tracked.
func (s *Server) tracksTooLate(m *multi) bool {
	on := slices.IndexFunc(m.queue, func(q command.Request) bool {
		has := func(word string) bool {
			return slices.ContainsFunc(q.Args, func(arg []byte) bool { return strings.EqualFold(string(arg), word) })
		}
		return s.fullName(q) == "client|tracking" && has("on") && !has("bcast")
	})
	return on >= 0 && slices.ContainsFunc(m.queue[on:], func(q command.Request) bool { return q.Has(command.ReadOnly) || q.Has(command.Script) })
}

func beginMulti(c *conn, _ command.Request, r *wire.Reply) error {
	m := c.multi
	if m.open {
		return wire.Error("ERR MULTI calls can not be nested")
	}
	m.open, m.db = true, c.label.db
	c.setMulti(m)
	r.OK()
	return nil
}

func discard(c *conn, _ command.Request, r *wire.Reply) error {
	if !c.multi.open {
		return wire.Error("ERR DISCARD without MULTI")
	}
	return unwatch(c, command.Request{}, r)
}

func execMulti(c *conn, _ command.Request, r *wire.Reply) error {
	m := c.multi
	if !m.open {
		return wire.Error("ERR EXEC without MULTI")
	}
	c.setMulti(multi{})
	if m.spoiled {
		return wire.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	if m.overfull {
		r.NullArray()
		return nil
	}
	if i := slices.IndexFunc(m.queue, c.server.administers); i >= 0 && m.mayFail() {
		return command.Discarded("'" + c.server.fullName(m.queue[i]) + "' cannot be undone; send it outside of the transaction")
	}
	if c.tracking == nil && c.server.tracksTooLate(&m) {
		return command.Discarded("its reads would not be tracked; send CLIENT TRACKING before MULTI")
	}
	admitted, overload := c.server.writes.admit(c.ctx, m.weight)
	if overload != nil {
		return wire.ErrorOf(overload)
	}
	defer admitted.release()
	now := c.server.cfg.Node.Now()
	for i := range m.queue {
		if why := m.queue[i].Forbidden(c.session.User); why != "" { // the rules have changed since it was queued
			return command.Discarded(string(why))
		}
		m.queue[i].Now = now // times to live begin with EXEC
	}
	err := c.execQueued(m, r)
	if err == nil {
		for _, q := range m.queue {
			q.Usage.Calls.Add(1)
			c.notePushes(q)
		}
	}
	if m.db != c.label.db && (err == nil || strings.HasPrefix(err.Error(), "UNKNOWN")) {
		c.relabel(func(l *label) { l.db = m.db })
	}
	if err == errWatch {
		r.NullArray()
		return nil
	}
	return err
}

// execQueued executes a transaction. If its operations are known without reading, it sends them at
// once. Otherwise the executor runs it.
func (c *conn) execQueued(m multi, r *wire.Reply) error {
	if txn, renders, ok := c.server.directTxn(&m); ok {
		if done, err := c.execDirect(txn, renders, r); done {
			return err
		}
	}
	lasting := slices.ContainsFunc(m.queue, c.server.administers)
	return c.transact(m.queue, r, func(t *command.Tx) error {
		if m.bytes > sharedQueuedBytes && !t.Alone() {
			return nil
		}
		for key, version := range m.watched {
			if !t.Unchanged([]byte(key), version) {
				return errWatch
			}
		}
		return t.ExecuteAll(m.queue, lasting, r)
	})
}

// directTxn returns the transaction for all commands, if each is a direct operation in the same group, and no two of them write the
// same string.
func (s *Server) directTxn(m *multi) (txn op.Txn, renders []command.Render, ok bool) {
	if len(m.queue) == 0 || len(m.queue) > op.MaxTxnOps || len(m.watched) > 0 {
		return txn, nil, false
	}
	written := map[string]bool{}
	for _, q := range m.queue {
		if q.Op == nil {
			return txn, nil, false
		}
		o, render, err := q.Op(q)
		if o = s.direct(q.Spec, o); o == nil || err != nil {
			return txn, nil, false
		}
		key := string(q.Key())
		if _, writes := o.(op.Write); writes {
			if _, element := o.(op.Element); written[key] && !element {
				return txn, nil, false
			}
			written[key] = true
		}
		txn.Then, renders = append(txn.Then, o), append(renders, render)
	}
	return txn, renders, s.cfg.Cluster.InOneGroup(txn)
}

// execDirect sends the transaction. If one operation was refused, all were. Then the commands run
// again, so that each gets its own answer.
func (c *conn) execDirect(txn op.Txn, renders []command.Render, r *wire.Reply) (done bool, err error) {
	ctx, cancel := c.limited()
	defer cancel()
	res := c.do(ctx, txn)
	writes := slices.ContainsFunc(txn.Then, func(o op.Op) bool { return !op.Has(o, op.ReadOnly) })
	if !writes {
		res.Err = errorOfRead(res.Err)
	}
	switch {
	case res.Err != nil && !res.Err.Is(op.ErrUnknownOutcome) && ctx.Err() == nil:
		return false, nil
	case res.Err != nil:
		return true, wire.ErrorOf(res.Err)
	case len(res.Results) != len(renders):
		return writes, errAnswersLost
	}
	r.Array(len(renders))
	for i, render := range renders {
		render(r, res.Results[i])
	}
	if r.Over && writes {
		return true, errAnswersLost
	}
	return true, nil
}
