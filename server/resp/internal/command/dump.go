package command

import (
	"cmp"
	"errors"
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/transfer"
)

// DUMP and RESTORE, in the format of Redis.

const (
	// ErrDump is the error for a payload that does not end as it must.
	ErrDump = wire.Error("ERR DUMP payload version or checksum are wrong")

	errBadDump = wire.Error("ERR Bad data format")
)

func dumpCommands() []Spec {
	return []Spec{
		{Name: "dump", Arity: 2, ACL: "keyspace", Summary: "Encodes a value for RESTORE.",
			Flags: ReadOnly | MayBeLong, Keys: OneKey, KeyFlags: "RO access", Tips: "nondeterministic_output", Run: runDump},
		{Name: "restore", Arity: -4, ACL: "keyspace dangerous", Summary: "Stores a value from DUMP at a key.",
			Flags: Write | DenyOOM | MayBeLong, Keys: OneKey, KeyFlags: "OW update", Claim: claimTimedString, Run: runRestore},
		{Name: "restore-asking", Arity: -4, ACL: "keyspace dangerous", Summary: "Is RESTORE, as a node of Redis Cluster sends it.",
			Flags: Write | DenyOOM | MayBeLong, Keys: OneKey, KeyFlags: "OW update", Claim: claimTimedString, Shown: "+asking", Run: runRestore},
	}
}

func runDump(t *Tx, q Request, r *wire.Reply) error {
	text, isLong := t.Strings().Long(q.Args[0])
	if isLong {
		payload := rdb.NewStringPayload(text.Len(), text.Read)
		r.BulkOf(payload.Len(), payload.Read)
		return nil
	}
	payload, err := t.payloadOf(q)
	if _, isReply := errors.AsType[wire.Error](err); err != nil && !isReply {
		return wire.Error("ERR " + err.Error())
	}
	if err != nil {
		return err
	}
	t.Memory().Hold(len(payload))
	r.LastingRecord(payload, payload != nil)
	t.Memory().Hold(-len(payload))
	return nil
}

// payloadOf returns nil if there is no key, or if the run has ended. The caller must count the memory of the payload.
func (t *Tx) payloadOf(q Request) ([]byte, error) {
	key := q.Args[0]
	rec, found := t.Lookup(key)
	if !found {
		return nil, nil
	}
	held := 0
	hold := func(bytes int) bool {
		held += bytes
		return t.Memory().Hold(bytes)
	}
	defer func() { t.Memory().Hold(-held) }()
	wallNow := func() int64 { return q.Now + q.WallOffset }
	source := transfer.Collection{Now: wallNow, Do: func(name string, args ...[]byte) (collection.Answer, error) {
		res := t.run(op.Elements{Key: key, Name: []byte(name), Args: args})
		a, err := res.ElementsHere()
		t.Memory().Allow(4 * len(a.Value)) // for the pages, the elements and the payload
		t.Collections().TrimPages(key)
		hold(len(a.Value))
		if cmp.Or(err, t.Err()) != nil {
			return a, wire.ErrorOf(cmp.Or(err, t.Err()))
		}
		return a, nil
	}}
	var whole rdb.Part
	if err := transfer.ReadRecord(rec, q.WallOffset, source, whole.Join); err != nil {
		return nil, err
	}
	if whole.Type == "" { // all its fields have expired
		return nil, nil
	}
	if err := rdb.CheckType(whole.Type); err != nil {
		return nil, err
	}
	hasMemory := hold(whole.Size())
	if !hasMemory {
		return nil, nil
	}
	return rdb.Redis.Payload(&whole), nil
}

// restoring has the options of RESTORE.
type restoring struct {
	deadline int64
	absolute bool
	replace  bool
	appends  bool // APPEND is Ringraft's own: the elements or bytes are added to the key. So a key of any size can come in parts
}

func parseRestore(q Request) (o restoring, err error) {
	hinted := ""
	for args := q.Args[3:]; len(args) > 0; args = args[1:] {
		switch option := strings.ToUpper(string(args[0])); {
		case option == "REPLACE":
			o.replace = true
		case option == "APPEND":
			o.appends = true
		case option == "ABSTTL":
			o.absolute = true
		case (option == "IDLETIME" || option == "FREQ") && len(args) > 1 && cmp.Or(hinted, option) == option:
			if err := checkEvictionHint(option, args[1]); err != nil {
				return o, err
			}
			hinted, args = option, args[1:]
		default:
			return o, wire.ErrSyntax
		}
	}
	switch ttl, ok := number.ParseInteger(q.Args[1]); {
	case !ok:
		return o, wire.ErrNotInteger
	case ttl < 0:
		return o, wire.Error("ERR Invalid TTL value, must be >= 0")
	case o.absolute:
		o.deadline = min(timeshift.Add(ttl, -q.WallOffset), q.Now+op.MaxTTL)
	case ttl > 0:
		o.deadline = q.Now + min(ttl, op.MaxTTL)
	}
	return o, nil
}

func checkEvictionHint(option string, arg []byte) error {
	switch n, ok := number.ParseInteger(arg); {
	case !ok:
		return wire.ErrNotInteger
	case option == "FREQ" && (n < 0 || n > 255):
		return wire.Error("ERR Invalid FREQ value, must be >= 0 and <= 255")
	case n < 0:
		return wire.Error("ERR Invalid IDLETIME value, must be >= 0")
	}
	return nil
}

func runRestore(t *Tx, q Request, r *wire.Reply) error {
	o, err := parseRestore(q)
	if err != nil {
		return err
	}
	if !o.replace && !o.appends && t.Exists(q.Args[0]) {
		return wire.Error("BUSYKEY Target key name already exists.")
	}
	before, stored := t.Savepoint(), error(errBadDump)
	err = rdb.ReadPayloadWithin(q.Args[2], rdb.Part{Key: q.Args[0], Deadline: o.deadline}, t.mayUnpack, func(p *rdb.Part) error {
		stored = t.restorePart(p, p.From == 0 && !o.appends)
		return stored
	})
	switch {
	case t.Err() != nil:
		stored = wire.ErrorOf(t.Err())
	case err == nil && stored == nil:
		if o.absolute {
			t.FixDeadline(q.Args[0], o.deadline)
		}
		r.OK()
		return nil
	case err == rdb.ErrChecksum:
		stored = ErrDump
	case errors.Is(err, rdb.ErrDamaged):
		stored = errBadDump
	case err != nil && err != stored:
		stored = errBadDump + ": " + wire.Error(err.Error())
	}
	t.Rollback(before)
	return stored
}

// mayUnpack counts the memory of a compressed string.
func (t *Tx) mayUnpack(length int) bool { return !wire.IsLong(length) || t.Memory().Hold(length) }

func (t *Tx) restorePart(p *rdb.Part, replace bool) error {
	if p.Type != rdb.String {
		t.Memory().Allow(4 * (p.Size() + wire.ArgCost*p.Len())) // a sorted set has each member twice
	}
	switch {
	case p.Type != rdb.String && p.Len() == 0 && p.State == nil:
		return errBadDump
	case t.Context().Err() != nil:
		return wire.ErrLate
	case p.Deadline != 0 && p.Deadline <= t.Now():
		t.delete(p.Key)
		return nil
	case p.Type == rdb.String && !replace && t.Exists(p.Key):
		return t.restoreRest(p)
	case p.Type == rdb.String:
		t.Events().NotifyRecreation(p.Key)
		err := t.put(p.Key, op.Record{Value: p.Value, Deadline: p.Deadline}, "")
		t.Events().Notify(p.Key, genericEvents, "restore")
		return err
	case replace:
		t.Remove(p.Key)
	}
	for _, o := range transfer.Commands(p.Key, p, t.Now()+t.WallOffset()) {
		if res := t.run(o); res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
	}
	if !p.More {
		if p.Deadline != 0 {
			t.SetDeadline(p.Key, p.Deadline)
		}
		t.Events().Notify(p.Key, genericEvents, "restore")
	}
	return nil
}

// restoreRest appends a part to a string.
func (t *Tx) restoreRest(p *rdb.Part) error {
	res := t.run(op.Splice{Key: p.Key, At: op.AtEnd, Part: p.Value, Max: int64(t.Limits().MaxString())})
	if res.Err != nil {
		return wire.ErrorOf(res.Err)
	}
	if p.Deadline != 0 {
		t.SetDeadline(p.Key, p.Deadline)
	}
	t.Events().Notify(p.Key, genericEvents, "restore")
	return nil
}
