package command

import (
	"context"
	"errors"
	"math"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// Scripts and functions. See docs/decisions/0021-scripts.md.

func scriptCommands() []Spec {
	return []Spec{
		{Name: "eval", Arity: -3, Summary: "Runs the text of a Lua script.",
			Flags: NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RW access update", Program: ScriptText,
			Run: evalBy(Client.ScriptOfText)},
		{Name: "eval_ro", Arity: -3, Summary: "Is EVAL for a script that only reads.",
			Flags: ReadOnly | NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RO access", Program: ScriptText,
			Run: evalBy(Client.ScriptOfText)},
		{Name: "evalsha", Arity: -3, Summary: "Runs a cached script, given its SHA-1.",
			Flags: NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RW access update", Program: ScriptSHA,
			Run: evalBy(Client.ScriptOfSHA)},
		{Name: "evalsha_ro", Arity: -3, Summary: "Is EVALSHA for a script that only reads.",
			Flags: ReadOnly | NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RO access", Program: ScriptSHA,
			Run: evalBy(Client.ScriptOfSHA)},
		{Name: "fcall", Arity: -3, Summary: "Runs a function of a loaded library.",
			Flags: NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RW access update", Program: FunctionName,
			Run: runCallFunction},
		{Name: "fcall_ro", Arity: -3, Summary: "Is FCALL for a function that only reads.",
			Flags: ReadOnly | NoScript | Stale | SkipMonitor | Script | MovableKeys, Counted: 2, KeyFlags: "RO access", Program: FunctionName,
			Run: runCallFunction},
	}
}

// evalBy runs the script that find returns for the first argument.
func evalBy(find func(Client, context.Context, string) (*script.Script, error)) func(*Tx, Request, *wire.Reply) error {
	return func(t *Tx, q Request, r *wire.Reply) error {
		in, err := parseInvocation(q.Args[1:])
		if err != nil {
			return err
		}
		s, err := find(t.client, t.Context(), string(q.Args[0]))
		if err != nil {
			return err
		}
		in.Meter = t.client.User().SpendScript
		return t.runScript(q, s.Text, s.Flags, r, func(host script.Host) (script.Value, error) {
			return t.client.Pool().Run(t.Context(), s, in, host)
		})
	}
}

// runCallFunction is FCALL and FCALL_RO.
func runCallFunction(t *Tx, q Request, r *wire.Reply) error {
	f, err := t.client.Function(t.Context(), string(q.Args[0]))
	if err != nil {
		return err
	}
	if f == nil {
		return wire.Error("ERR Function not found")
	}
	in, err := parseInvocation(q.Args[1:])
	switch {
	case err == wire.ErrNotInteger:
		return wire.Error("ERR Bad number of keys provided")
	case err != nil:
		return err
	}
	if q.Has(ReadOnly) && !f.Flags.Has("no-writes") {
		return wire.Error("ERR Can not execute a script with write flag using *_ro command.")
	}
	in.Meter = t.client.User().SpendScript
	return t.runScript(q, f.Script.Text, f.Flags, r, func(host script.Host) (script.Value, error) {
		return t.client.Pool().Call(t.Context(), f, in, host)
	})
}

// runScript keeps the earlier changes of a script that raises an error, as Redis does. If the script hits a limit, nothing remains.
func (t *Tx) runScript(q Request, text string, flags script.Flags, r *wire.Reply, run func(script.Host) (script.Value, error)) error {
	if flags.Has("allow-oom") {
		t.scriptOverdraft = op.SmallOverdraft
	}
	defer func() { t.scriptOverdraft = op.NoOverdraft }()
	guard, err := newClusterGuard(q, flags)
	if err != nil {
		return err
	}
	readOnly := q.Has(ReadOnly) || flags.Has("no-writes")
	if !readOnly {
		t.Locking().SetWritingScript(text)
		defer t.Locking().SetWritingScript("")
	}
	host := &scriptHost{Tx: t, db: q.DB, readOnly: readOnly, guard: guard, reply: t.client.NewReply(2)}
	host.reply.MaySpoolLists = true
	defer host.reply.Release()
	before := t.Savepoint()
	answer, err := run(host)
	switch {
	case t.Err() != nil:
		return wire.ErrorOf(t.Err())
	case t.Context().Err() != nil && !errors.Is(err, script.ErrBusy):
		return wire.ErrLate
	case host.redirected:
		return q.Cluster.Moved
	case errors.Is(err, script.ErrBusy), errors.Is(err, access.ErrLimit):
		t.Rollback(before)
		t.unable = wire.OverLimit(err)
		r.Fail(t.unable.Error())
	case err != nil:
		t.Rollback(before)
		t.unable = wire.Error("ERR " + strings.TrimPrefix(err.Error(), "ERR "))
		r.Fail(t.unable.Error())
	default:
		t.Protect(true)
		writeValue(r, answer)
	}
	return nil
}

// parseInvocation reads the number of keys, the keys, and the other arguments.
func parseInvocation(args [][]byte) (in script.Invocation, err error) {
	n, ok := number.ParseInteger(args[0])
	switch {
	case !ok:
		return in, wire.ErrNotInteger
	case n < 0:
		return in, wire.Error("ERR Number of keys can't be negative")
	case n > int64(len(args)-1):
		return in, wire.Error("ERR Number of keys can't be greater than number of args")
	}
	return script.Invocation{Keys: args[1 : 1+n], Args: args[1+n:]}, nil
}

// scriptHost executes the commands of a script in its transaction.
type scriptHost struct {
	*Tx
	db       DB // SELECT changes it until the script ends
	readOnly bool
	shown    int        // bytes of lines for MONITOR
	reply    wire.Reply // to the last command. The script has copied it before it calls the next one

	guard      clusterGuard
	redirected bool // the script has ended before its first write
}

func (h *scriptHost) Call(args [][]byte, proto int) ([]byte, error) {
	r := &h.reply
	if r.Spools() {
		r.Release()
	}
	r.B, r.Proto, r.Over = reuse.Empty(r.B), proto, false
	cmd := h.client.Find(args[0])
	q := Request{Spec: cmd, Args: args[1:], DB: h.db, MaxValue: int64(h.Limits().MaxValue), Databases: h.Limits().Databases}
	switch {
	case cmd == nil:
		r.Fail("ERR Unknown Redis command called from script")
	case !Fits(cmd.Arity, len(args)):
		r.Fail("ERR Wrong number of args calling Redis command from script")
	case cmd.Has(EndsScript):
		return nil, wire.Error("This Redis command is not allowed from script: " + cmd.Name)
	case cmd.Has(NoScript | NoMulti):
		r.Fail("ERR This Redis command is not allowed from script")
	case q.Forbidden(h.client.User()) != "":
		r.Fail(string(q.Forbidden(h.client.User())))
	case h.readOnly && cmd.Has(Write|MayReplicate):
		r.Fail("ERR Write commands are not allowed from read-only scripts.")
	case h.guard.redirects(cmd):
		h.redirected = true
		return nil, h.guard.rules.Moved
	case cmd.Has(IgnoredInScripts): // READONLY and READWRITE would not outlast the script, which can read any key
		r.OK()
	default:
		if err := h.guard.admit(q); err != nil {
			r.Fail(err.Error())
			break
		}
		h.show(cmd, args)
		q.Enter()
		if err := q.CheckKeys(h.client.User()); err != nil {
			r.Fail(string(wire.ErrorOf(err)))
		} else {
			h.call(q, r)
			h.ScriptCalls.Note(cmd.Usage, wire.FailureOf(r.B) != nil)
		}
		if cmd.Has(Write) && !cmd.Has(DenyOOM) { // Redis lets a script go on that has begun to write
			h.scriptOverdraft = op.SmallOverdraft
		}
		if db, err := q.NextDB(); err == nil {
			h.db = db
		}
	}
	if h.Err() != nil {
		return nil, h.Err()
	}
	if r.Over {
		return nil, r.Overflow()
	}
	return r.B, nil
}

// Adopt counts the memory of a long string for the client, and reports whether it has.
func (h *scriptHost) Adopt(length int) bool {
	return wire.IsLong(length) && h.Limits().TakesLongValues() && h.Memory().HoldLong(length)
}

// Missing, NextPart and Lend give a long list to the script.

func (h *scriptHost) Missing() int        { return h.reply.SpooledBytes() }
func (h *scriptHost) Lend(bytes int) bool { return h.Memory().HoldUnlimited(bytes) }

func (h *scriptHost) NextPart() ([]byte, error) {
	err := h.reply.NextPart()
	return h.reply.B, err
}

// Permits answers redis.acl_check_cmd.
func (h *scriptHost) Permits(args [][]byte) (bool, error) {
	cmd, u := h.client.Find(args[0]), h.client.User()
	q := Request{Spec: cmd, Args: args[1:], DB: h.db}
	switch {
	case cmd == nil:
		return false, wire.Error("ERR Invalid command passed to redis.acl_check_cmd()")
	case !Fits(cmd.Arity, len(args)):
		return false, wire.Error("ERR Wrong number of args for redis.acl_check_cmd()")
	case q.Forbidden(u) != "":
		return false, nil
	case cmd.Has(Scans):
		return u.May(access.Scan), nil
	}
	q.Enter()
	return q.CheckKeys(u) == nil, nil
}

// writeValue appends the result of a script.
func writeValue(r *wire.Reply, v script.Value) {
	switch v := v.(type) {
	case nil:
		r.Null()
	case int64:
		r.Integer(v)
	case string:
		r.Text(v)
	case bool:
		r.Boolean(v)
	case script.Status:
		r.Status(string(v))
	case script.Failure:
		r.Fail(string(v))
	case script.Double:
		r.Score(doubleText(float64(v)))
	case script.Array:
		r.Array(len(v))
		writeValues(r, v)
	case script.Set:
		r.Set(len(v))
		writeValues(r, v)
	case script.Map:
		r.Dict(len(v))
		for _, p := range v {
			writeValue(r, p.Key)
			writeValue(r, p.Value)
		}
	}
}

func doubleText(f float64) []byte {
	switch {
	case math.IsNaN(f):
		return []byte("nan")
	case f == 0 && math.Signbit(f):
		return []byte("-0")
	}
	return number.AppendScore(nil, f)
}

func writeValues(r *wire.Reply, list []script.Value) {
	for _, v := range list {
		writeValue(r, v)
	}
}
