package command

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func expiryCommands() []Spec {
	return []Spec{
		{Name: "expire", Arity: -3, ACL: "keyspace", Summary: "Lets a key expire after some seconds.",
			Flags: Write | Fast | Timed, Keys: OneKey, KeyFlags: "RW update", Claim: claimNothing, Op: opExpire, Run: runExpire},
		{Name: "pexpire", Arity: -3, ACL: "keyspace", Summary: "Lets a key expire after some milliseconds.",
			Flags: Write | Fast | Timed, Keys: OneKey, KeyFlags: "RW update", Claim: claimNothing, Op: opExpire, Run: runExpire},
		{Name: "expireat", Arity: -3, ACL: "keyspace", Summary: "Lets a key expire at a Unix time in seconds.",
			Flags: Write | Fast | Timed, Keys: OneKey, KeyFlags: "RW update", Claim: claimNothing, Op: opExpire, Run: runExpire},
		{Name: "pexpireat", Arity: -3, ACL: "keyspace", Summary: "Lets a key expire at a Unix time in milliseconds.",
			Flags: Write | Fast | Timed, Keys: OneKey, KeyFlags: "RW update", Claim: claimNothing, Op: opExpire, Run: runExpire},
		{Name: "ttl", Arity: 2, ACL: "keyspace", Summary: "Shows how many seconds a key has left.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Use: NoUse, Tips: "nondeterministic_output", Op: opStat, Lookup: LookUpStat,
			RenderStat: renderTTL(true)},
		{Name: "pttl", Arity: 2, ACL: "keyspace", Summary: "Shows how many milliseconds a key has left.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Use: NoUse, Tips: "nondeterministic_output", Op: opStat, Lookup: LookUpStat,
			RenderStat: renderTTL(false)},
		{Name: "expiretime", Arity: 2, ACL: "keyspace", Summary: "Shows when a key expires, as a Unix time in seconds.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Use: NoUse, Run: runExpireTime},
		{Name: "pexpiretime", Arity: 2, ACL: "keyspace", Summary: "Shows when a key expires, as a Unix time in milliseconds.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Use: NoUse, Run: runExpireTime},
		{Name: "persist", Arity: 2, ACL: "keyspace", Summary: "Keeps a key from expiring.",
			Flags: Write | Fast, Keys: OneKey, KeyFlags: "RW update", Claim: claimNothing, Run: runPersist},
	}
}

// expireFlags are the conditions of EXPIRE that are given: nx, xx, gt and lt.
type expireFlags map[string]bool

func parseExpireFlags(args [][]byte) (expireFlags, error) {
	f := expireFlags{}
	for _, a := range args {
		name := strings.ToLower(string(a))
		if !slices.Contains([]string{"nx", "xx", "gt", "lt"}, name) {
			return nil, wire.Error("ERR Unsupported option " + string(a))
		}
		f[name] = true
	}
	switch {
	case f["nx"] && len(f) > 1:
		return nil, wire.Error("ERR NX and XX, GT or LT options at the same time are not compatible")
	case f["gt"] && f["lt"]:
		return nil, wire.Error("ERR GT and LT options at the same time are not compatible")
	}
	return f, nil
}

// allow reports whether the deadline may change from old to deadline. 0 means no deadline.
func (f expireFlags) allow(old, deadline int64) bool {
	switch {
	case f["nx"] && old != 0, f["xx"] && old == 0:
		return false
	case f["gt"]:
		return old != 0 && deadline > old
	case f["lt"]:
		return old == 0 || deadline < old
	}
	return true
}

func parseExpire(q Request) (f expireFlags, deadline int64, err error) {
	if f, err = parseExpireFlags(q.Args[2:]); err == nil {
		deadline, err = deadlineOf(q, q.Name, q.Args[1], math.MinInt64)
	}
	return f, deadline, err
}

func opExpire(q Request) (op.Op, Render, error) {
	f, deadline, err := parseExpire(q)
	switch {
	case err != nil || len(f) > 0:
		return nil, nil, err
	case deadline <= q.Now:
		return op.Delete{Key: q.Args[0]}, renderFound, nil
	}
	return op.Expire{Key: q.Args[0], TTL: ttlOf(deadline, q.Now), Deadline: ifAbsolute(q.Name, deadline), Lock: true}, renderFound, nil
}

func runExpire(t *Tx, q Request, r *wire.Reply) error {
	f, deadline, err := parseExpire(q)
	if err != nil {
		return err
	}
	rec, found := t.Outline(q.Args[0])
	old, absolute := rec.OwnDeadline(), ifAbsolute(q.Name, deadline)
	if absolute != 0 {
		old = cmp.Or(t.AbsoluteDeadline(q.Args[0]), old)
	}
	changed := found && f.allow(old, deadline)
	if changed {
		t.endAt(q.Args[0], deadline)
		t.FixDeadline(q.Args[0], absolute)
	}
	r.Flag(changed)
	return nil
}

func runPersist(t *Tx, q Request, r *wire.Reply) error {
	rec, found := t.Outline(q.Args[0])
	expires := found && rec.OwnDeadline() != 0
	if expires {
		t.persist(q.Args[0])
	}
	r.Flag(expires)
	return nil
}

// renderTTL answers -2 if there is no record, and -1 if the record has no deadline.
func renderTTL(inSeconds bool) Render {
	return func(r *wire.Reply, res op.Result) {
		switch {
		case !wire.Check(r, res):
		case !res.Found:
			r.Integer(-2)
		case res.TTL == 0:
			r.Integer(-1)
		case inSeconds:
			r.Integer((res.TTL + 500) / 1000)
		default:
			r.Integer(res.TTL)
		}
	}
}

// runExpireTime reads the deadline itself. A time to live plus this node's time would not be exact.
func runExpireTime(t *Tx, q Request, r *wire.Reply) error {
	rec, found := t.Outline(q.Args[0])
	stored := cmp.Or(t.AbsoluteDeadline(q.Args[0]), rec.OwnDeadline())
	switch deadline := timeshift.Add(stored, q.WallOffset); {
	case !found:
		r.Integer(-2)
	case deadline == 0:
		r.Integer(-1)
	case q.Name == "expiretime":
		r.Integer((deadline + 500) / 1000)
	default:
		r.Integer(deadline)
	}
	return nil
}
