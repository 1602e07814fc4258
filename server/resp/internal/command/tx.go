package command

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// Client is all that a command may know of its sender, and of the sender's node.
type Client interface {
	User() *access.User
	// NewReply returns an empty reply whose memory counts for the client.
	NewReply(proto int) wire.Reply
	// Find returns the command with a name in any letter case, or nil.
	Find(name []byte) *Spec
	// Serve executes a command that needs the connection.
	Serve(q Request, r *wire.Reply) error
	// WillRead is called before each command of a transaction or script, for CLIENT TRACKING.
	WillRead(q Request)
	// Receivers counts those who would get a message.
	Receivers(ctx context.Context, shard bool, channel []byte) int64
	// Monitored reports whether a client of the node has sent MONITOR.
	Monitored() bool

	Pool() *script.Pool
	ScriptOfText(ctx context.Context, text string) (*script.Script, error)
	ScriptOfSHA(ctx context.Context, sha string) (*script.Script, error)
	// Function returns nil if there is none with this name.
	Function(ctx context.Context, name string) (*script.Function, error)
}

// Tx is a transaction, for the commands of one client.
type Tx struct {
	*exec.Tx
	// Deliver adds a delivery to the pops of the command. Delivery is then its key, once elements were popped.
	Deliver  func(op.Element) op.Op
	Delivery []byte
	// Reads are the hits and misses of the commands so far.
	Reads stats.Reads
	// ScriptCalls are the commands that its scripts have called so far.
	ScriptCalls stats.ScriptCalls

	client Client
	unable error // a command has failed where it would not in Redis, so EXEC must not run the others
	// hasLongReply says that the running command has found its collection to be large.
	hasLongReply bool
	// scriptOverdraft is for the commands of the running script that add data.
	scriptOverdraft op.Overdraft
}

// NewTx returns t for the commands of a client.
func NewTx(t *exec.Tx, c Client) *Tx { return &Tx{Tx: t, client: c} }

// Execute runs a command, and appends its reply. After an error, the caller must drop what the command has written and appended.
func (t *Tx) Execute(q Request, r *wire.Reply) error {
	t.Trim()
	defer t.Memory().ReleaseBrief()
	q.Now = t.Now()
	q.WallOffset = t.WallOffset()
	t.Uses().SetTouching(q.Touches(t.Uses().NoTouch()))
	defer t.Uses().SetTouching(false)
	defer t.Memory().SetWriting(t.Memory().Writing())
	t.Memory().SetWriting(t.Memory().Writing() || q.Has(Write))
	t.lookUpSources(&q)
	t.WriteSet().SetOverdraft(t.overdraftOf(q.Spec))
	if q.Op != nil && !q.Has(Deletes) {
		o, render, err := q.Op(q)
		if err != nil {
			return err
		}
		part, isRange := o.(op.GetRange)
		replied := q.Lookup == LookUpValue && t.replyLong(q.Args[0], r) || isRange && t.replyLongRange(part, r)
		if replied {
			return nil
		}
		if q.list != nil {
			return t.replyList(q, r, func() { t.applyAndRender(q.Spec, o, render, r) })
		}
		if o != nil {
			t.applyAndRender(q.Spec, o, render, r)
			return nil
		}
	}
	if q.Run != nil {
		return q.Run(t, q, r)
	}
	if asks := !q.Has(Fast) || q.Has(ReadOnly); asks && !t.Alone() { // it waits for other nodes
		return t.Err()
	}
	return t.client.Serve(q, r)
}

// Unavailable reports whether a command has failed because of the state of the node.
func (t *Tx) Unavailable() bool { return t.unable != nil && wire.IsTemporary(t.unable) }

// overdraftOf returns how far a command may exceed the limits of a full group.
func (t *Tx) overdraftOf(cmd *Spec) op.Overdraft {
	if cmd.Has(DenyOOM) {
		return t.scriptOverdraft
	}
	return op.FullOverdraft
}

// call executes a command of a script, or between MULTI and EXEC. If it fails, the error is its reply.
func (t *Tx) call(q Request, r *wire.Reply) {
	t.client.WillRead(q)
	start := len(r.B)
	if err := t.Execute(q, r); err != nil {
		r.Truncate(start)
		r.Fail(err.Error())
		if _, limit := errors.AsType[wire.LimitError](err); limit || wire.IsTemporary(err) {
			t.unable = err
		}
	}
}

// ExecuteAll runs the commands between MULTI and EXEC. If one fails where it would not in Redis, all fail, unless what they have done is
// lasting. failures has the errors among the replies, by their positions.
func (t *Tx) ExecuteAll(queue []Request, lasting bool, r *wire.Reply) (failures map[int]wire.Error, err error) {
	r.Array(len(queue))
	for i, q := range queue {
		start := len(r.B)
		t.call(q, r)
		switch {
		case r.Over || t.Err() != nil:
			return nil, nil // the caller looks at them
		case t.Context().Err() != nil:
			return nil, wire.ErrLate
		case t.unable == nil || lasting:
		case wire.IsTemporary(t.unable):
			return nil, t.unable
		default:
			return nil, Discarded(strings.TrimPrefix(t.unable.Error(), "ERR "))
		}
		if failure, failed := wire.FailureOf(r.B[min(start, len(r.B)):]).(wire.Error); failed {
			if failures == nil {
				failures = map[int]wire.Error{}
			}
			failures[i] = failure
		}
	}
	t.Protect(false)
	return failures, nil
}

// Discarded returns the error of an EXEC that has done nothing.
func Discarded(why string) wire.Error {
	return wire.Error("EXECABORT Transaction discarded because of: " + why)
}

// run executes an operation without keyspace events.
func (t *Tx) run(o op.Op) op.Result {
	res := t.Run(o)
	t.noteRefusal(res.Err)
	return res
}

// noteRefusal remembers an error that Redis would not have. Those that Redis has too are conflicts. err may be nil.
func (t *Tx) noteRefusal(err *op.Error) {
	if err.Is(op.ErrRefused) && !err.Is(op.ErrConflict) {
		t.unable = wire.ErrorOf(err)
	}
}

// text is Lookup for commands that need a string.
func (t *Tx) text(key []byte) (rec op.Record, found bool, err error) {
	rec, found = t.Lookup(key)
	if rec.Tree {
		return rec, found, wire.ErrorOf(op.ErrWrongType)
	}
	return rec, found, nil
}

// put writes a string with its event, or "" for none. If its deadline has passed, it removes the key. To change only a part of a record, pass
// the rest as Lookup has returned it.
func (t *Tx) put(key []byte, rec op.Record, event string) error {
	if rec.Deadline != 0 && rec.Deadline <= t.Now() {
		t.delete(key)
		return nil
	}
	if err := t.Strings().Put(key, rec); err != nil {
		return wire.LimitError(wire.ErrorOf(err))
	}
	if event != "" {
		t.Events().Notify(key, stringEvents, event)
	}
	return nil
}

// delete removes a key with its event, and reports whether it existed.
func (t *Tx) delete(key []byte) bool { return Delete(t.Tx, key) }

// Delete is that for handlers.
func Delete(t *exec.Tx, key []byte) bool {
	existed, listed := t.Locking().DeleteListed(key)
	if listed {
		return existed
	}
	existed = t.Remove(key)
	if existed {
		t.Events().Notify(key, genericEvents, "del")
	}
	return existed
}

// endAt changes the deadline of the record at key. It removes the record if the deadline has passed.
func (t *Tx) endAt(key []byte, deadline int64) {
	if deadline <= t.Now() {
		t.delete(key)
		return
	}
	t.SetDeadline(key, deadline)
	t.Events().Notify(key, genericEvents, "expire")
}

// persist removes the deadline of the record at key.
func (t *Tx) persist(key []byte) {
	t.SetDeadline(key, 0)
	t.Events().Notify(key, genericEvents, "persist")
}

// Typed reports whether there is a record at key. The error says that it has none of the types.
func (t *Tx) Typed(key []byte, types ...string) (found bool, err error) {
	rec, found := t.Outline(key)
	if found && !slices.Contains(types, op.TypeOf(rec)) {
		return found, wire.ErrorOf(op.ErrWrongType)
	}
	return found, nil
}

// allows returns why the client may not use a key that does not stand among its arguments, or nil.
func (t *Tx) allows(key []byte, writes bool) error {
	cmd := Spec{Flags: ReadOnly, Keys: OneKey}
	if writes {
		cmd.Flags = Write
	}
	if err := (Request{Spec: &cmd, Args: [][]byte{key}}).CheckKeys(t.client.User()); err != nil {
		return wire.ErrorOf(err)
	}
	return nil
}
