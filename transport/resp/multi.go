package resp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// MULTI, EXEC, DISCARD, WATCH and UNWATCH.

const (
	// Limits of a transaction: maxQueued commands, maxQueuedBytes of arguments, and maxWatched
	// watched keys.
	maxQueued      = 16384
	maxQueuedBytes = wire.MaxRequest
	maxWatched     = op.MaxTxnOps
	// queuedCost is the memory of a queued command in bytes, without its arguments.
	queuedCost = 64
	// watchTime is how long an absent key can be watched. After that, EXEC treats the key as
	// changed.
	watchTime = 10 * time.Minute
)

const errAnswersLost = wire.Error("UNKNOWN the transaction was carried out, but its answers are lost")

// multi is the transaction of a connection, from MULTI to EXEC.
type multi struct {
	open    bool // after MULTI
	spoiled bool // a command was refused, so EXEC will fail
	queue   []query
	db      database          // of the next command to be queued. The connection gets it if EXEC succeeds
	bytes   int               // memory of the queue and the watched keys
	watches int               // number of keys that the client watches
	watched map[string]uint64 // versions by key; 0 if there was no record. Only the reader uses it
}

func multiCommands() []command {
	return []command{
		{name: "multi", arity: 1, flags: "noscript loading stale fast", serve: beginMulti, summary: "Starts a transaction."},
		{name: "exec", arity: 1, flags: "noscript loading stale", serve: exec, summary: "Executes all commands in a transaction."},
		{name: "discard", arity: 1, flags: "noscript loading stale fast", serve: discard, summary: "Discards a transaction."},
		{name: "watch", arity: -2, flags: "noscript loading stale fast", keys: allKeys, serve: watch, summary: "Monitors changes to keys to determine the execution of a transaction."},
		{name: "unwatch", arity: 1, flags: "noscript loading stale fast", serve: unwatch, summary: "Forgets about watched keys of a transaction."},
	}
}

// neverQueued reports whether a command is executed at once, even after MULTI.
func neverQueued(name string) bool {
	switch name {
	case "multi", "exec", "discard", "watch", "quit", "reset":
		return true
	}
	return false
}

// queue stores a command for EXEC.
func (c *conn) queue(q query) {
	m := c.multi
	m.bytes += queuedCost
	for _, a := range q.args {
		m.bytes += len(a) + wire.ArgCost
	}
	db, err := q.nextDatabase()
	switch why := m.refusal(q); {
	case why != "":
		c.refuse(why)
	case err != nil: // Redis would go on, and write into the database before
		c.refuse(wire.Error(err.Error()))
	default:
		m.queue, m.db = append(m.queue, q), db
		c.setMulti(m)
		c.answer(func(r *wire.Reply) { r.Simple("QUEUED") })
	}
}

// refusal returns why a command cannot be queued, or "". A command that is sure to fail must not wait for EXEC, where the others would run
// without it.
func (m *multi) refusal(q query) wire.Error {
	switch {
	case len(m.queue) == maxQueued || m.bytes > maxQueuedBytes:
		return "ERR the transaction is too long"
	case notInMulti(q.name):
		return "ERR Command not allowed inside a transaction"
	case q.name == "swapdb":
		return errSwapDB
	case q.fullName() == "client|pause":
		return errClientPause
	case q.subcommands != nil && len(q.args) > 0:
		_, why := q.subcommand()
		return why
	}
	return ""
}

// notInMulti reports whether a command cannot be part of a transaction, because it cannot be
// undone.
func notInMulti(name string) bool {
	return strings.HasSuffix(name, "subscribe") || name == "flushall" || name == "flushdb" || strings.HasPrefix(name, "rr.")
}

// administers reports whether a command changes settings, users or functions. That takes effect at once, not with the commit.
func administers(q query) bool {
	switch q.fullName() {
	case "config|set", "acl|setuser", "acl|deluser", "function|load", "function|delete", "function|flush", "function|restore":
		return true
	}
	return false
}

// mayFail reports whether the transaction uses keys, so that an attempt may fail after its commands have run.
func (m *multi) mayFail() bool {
	return len(m.watched) > 0 || slices.ContainsFunc(m.queue, func(q query) bool { return q.plan != nil || q.steps != nil })
}

// tracksTooLate reports whether the transaction turns on the tracking of keys, and then reads. Those reads would not be tracked.
func (m *multi) tracksTooLate() bool {
	on := slices.IndexFunc(m.queue, func(q query) bool {
		has := func(word string) bool {
			return slices.ContainsFunc(q.args, func(arg []byte) bool { return strings.EqualFold(string(arg), word) })
		}
		return q.fullName() == "client|tracking" && has("on") && !has("bcast")
	})
	return on >= 0 && slices.ContainsFunc(m.queue[on:], func(q query) bool { return q.has("readonly") || q.has("no_mandatory_keys") })
}

func beginMulti(c *conn, _ query, r *wire.Reply) error {
	m := c.multi
	if m.open {
		return wire.Error("ERR MULTI calls can not be nested")
	}
	m.open, m.db = true, c.label.db
	c.setMulti(m)
	r.OK()
	return nil
}

func discard(c *conn, _ query, r *wire.Reply) error {
	if !c.multi.open {
		return wire.Error("ERR DISCARD without MULTI")
	}
	return unwatch(c, query{}, r)
}

func unwatch(c *conn, _ query, r *wire.Reply) error {
	c.setMulti(multi{})
	r.OK()
	return nil
}

func watch(c *conn, q query, r *wire.Reply) error {
	m := c.multi
	if m.open {
		return wire.Error("ERR WATCH inside MULTI is not allowed")
	}
	ctx, cancel := c.limited()
	defer cancel()
	if m.watched == nil {
		m.watched = map[string]uint64{}
	}
	defer func() { c.setMulti(m) }() // also after an error: some keys may be watched
	for _, key := range q.args {
		if _, known := m.watched[string(key)]; known {
			continue
		}
		if len(m.watched)+2 > maxWatched { // an absent key needs two entries
			return wire.Error("ERR too many keys are watched")
		}
		if err := c.watchKey(ctx, key, m.watched); err != nil {
			return wire.ErrorOf(err)
		}
		m.watches++
		m.bytes += 2 * (len(key) + queuedCost)
	}
	r.OK()
	return nil
}

// watchKey notes the version of the record at key. An absent key has no version. So watchKey writes
// an attached record for it, which is removed when somebody creates the key.
func (c *conn) watchKey(ctx context.Context, key []byte, watched map[string]uint64) *op.Error {
	res := c.newest(ctx, op.Stat{Key: key})
	if res.Err != nil || res.Found {
		watched[string(key)] = res.Version
		return res.Err
	}
	mark := op.Set{Key: op.WatchKey(key), TTL: watchTime.Milliseconds()}
	nothing := map[string]uint64{string(key): 0, string(mark.Key): 0}
	res = c.do(ctx, op.Txn{Compares: compares(nothing), Then: []op.Op{mark}})
	switch {
	case res.Err != nil:
		return res.Err
	case res.Unmet: // another client watches the key already, or has just created it
		for _, it := range res.Items {
			watched[string(it.Key)] = it.Version
		}
	default:
		watched[string(key)], watched[string(mark.Key)] = 0, res.Results[0].Version
	}
	return nil
}

func exec(c *conn, _ query, r *wire.Reply) error {
	m := c.multi
	if !m.open {
		return wire.Error("ERR EXEC without MULTI")
	}
	c.setMulti(multi{})
	if m.spoiled {
		return wire.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	if i := slices.IndexFunc(m.queue, administers); i >= 0 && m.mayFail() {
		return discarded("'" + m.queue[i].fullName() + "' cannot be undone; send it outside of the transaction")
	}
	if c.tracking == nil && m.tracksTooLate() {
		return discarded("its reads would not be tracked; send CLIENT TRACKING before MULTI")
	}
	now := c.server.cfg.Node.Now()
	for i := range m.queue {
		m.queue[i].now = now // times to live begin with EXEC
	}
	err := c.execQueued(m, r)
	if err == nil {
		for _, q := range m.queue {
			q.usage.Calls.Add(1)
		}
	}
	if m.db != c.label.db && (err == nil || strings.HasPrefix(err.Error(), "UNKNOWN")) {
		c.relabel(func(l *label) { l.db = m.db })
	}
	if err == errWatch {
		r.B = r.B[:0] // drop the answer of an attempt that did not succeed
		r.NullArray()
		return nil
	}
	return err
}

func discarded(why string) wire.Error {
	return wire.Error("EXECABORT Transaction discarded because of: " + why)
}

// execQueued executes a transaction. If its operations are known without reading, it sends them at
// once. Otherwise it makes attempts.
func (c *conn) execQueued(m multi, r *wire.Reply) error {
	if txn, renders, ok := m.direct(); ok {
		if done, err := c.execDirect(txn, renders, r); done {
			return err
		}
	}
	return c.transact(work{commands: m.queue, listed: true}, m.watched, r)
}

// direct returns the transaction for all commands, if each is a single operation, and no two of
// them write the same key.
func (m *multi) direct() (txn op.Txn, renders []render, ok bool) {
	if len(m.queue) == 0 || len(m.queue) > op.MaxTxnOps {
		return txn, nil, false
	}
	written := map[string]bool{}
	for _, q := range m.queue {
		if q.plan == nil {
			return txn, nil, false
		}
		o, render, err := q.plan(q)
		if o == nil || err != nil {
			return txn, nil, false
		}
		key := string(q.key())
		if _, writes := o.(op.Write); writes {
			if _, element := o.(op.Element); written[key] && !element {
				return txn, nil, false
			}
			written[key] = true
		}
		txn.Then, renders = append(txn.Then, o), append(renders, render)
	}
	txn.Compares = compares(m.watched)
	return txn, renders, true
}

// execDirect sends the transaction. If one operation was refused, all were. Then the commands run
// again, so that each gets its own answer.
func (c *conn) execDirect(txn op.Txn, renders []render, r *wire.Reply) (done bool, err error) {
	ctx, cancel := c.limited()
	defer cancel()
	res := c.commit(ctx, txn)
	switch {
	case res.Err != nil && !res.Err.Is(op.ErrUnknownOutcome) && ctx.Err() == nil:
		return false, nil
	case res.Err != nil:
		return true, wire.ErrorOf(res.Err)
	case res.Unmet:
		return true, errWatch
	case len(res.Results) != len(renders):
		return true, errAnswersLost
	}
	r.Array(len(renders))
	for i, render := range renders {
		render(r, res.Results[i])
	}
	if r.Over && slices.ContainsFunc(txn.Then, func(o op.Op) bool { return !op.Has(o, op.ReadOnly) }) {
		return true, errAnswersLost
	}
	return true, nil
}

// runIn executes a command as part of a transaction. If it fails, the error is its answer.
func (c *conn) runIn(t *attempt, q query, r *wire.Reply) {
	start := len(r.B)
	if err := c.stepIn(t, q, r); err != nil {
		r.B = r.B[:start]
		r.Fail(err.Error())
		if _, limit := errors.AsType[wire.LimitError](err); limit || wire.IsTemporary(err) {
			t.unable = err
		}
	}
}

func (c *conn) stepIn(t *attempt, q query, r *wire.Reply) error {
	if q.plan != nil {
		o, render, err := q.plan(q)
		if err != nil {
			return err
		}
		if o != nil {
			if err := o.Check(op.Limits{MaxValue: op.MaxValueLimit}); err != nil {
				return wire.LimitError(wire.ErrorOf(err))
			}
			render(r, t.run(o))
			return nil
		}
	}
	if q.steps != nil {
		return q.steps(t, q, r)
	}
	if t.shared && !q.instant() {
		t.err = op.Unavailable("%s may take long: others do not wait for it", q.name)
		return t.err
	}
	return q.serve(c, q, r)
}
