package released

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/raftfsm"
)

// Kinds is a set of names for what data holds: kinds of records, their traits, and formats.
type Kinds map[string]bool

// Missing returns those of want that are not in the set.
func (k Kinds) Missing(want []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(kind string) bool { return k[kind] })
}

// KindsAt returns all that a release stores in a group, by its feature level. Level 1 is that of 15f3881a.
func KindsAt(level uint64) []string {
	kinds := []string{"value", "media", "claim", "answer", "protected", "deadline", "session", "prepared transaction", "decision"}
	if level >= op.Corrections {
		kinds = append(kinds, "tree", "client lock", "lock", "guard", "limit", "term", "page", "ghost", "invite", "function",
			"event", "outbox", "reader", "delivery", "queue", "evicted", "sticky", "ended transaction")
	}
	if level >= op.Corrections && level < op.FewerRounds {
		kinds = append(kinds, "watch")
	}
	if level >= op.RemoteGroups {
		kinds = append(kinds, "receipt")
	}
	if level >= op.LoadLeases {
		kinds = append(kinds, "lease", "compressed", "dictionary")
	}
	switch {
	case level >= op.LargeTransactions:
		kinds = append(kinds, "piece")
	case level >= op.Corrections:
		kinds = append(kinds, "ticket")
	}
	return kinds
}

// kindName returns the name of a kind, or "" if it has none yet.
func kindName(kind op.RecordKind) string {
	return map[op.RecordKind]string{
		op.ValueKind: "value", op.TreeKind: "tree", op.ClientLockKind: "client lock", op.MediaKind: "media", op.ClaimKind: "claim",
		op.AnswerKind: "answer", op.WatchKind: "watch", op.TicketKind: "ticket", op.LockKind: "lock", op.GuardKind: "guard",
		op.LimitKind: "limit", op.TermKind: "term", op.PageKind: "page", op.GhostKind: "ghost", op.InviteKind: "invite",
		op.FunctionKind: "function", op.EventKind: "event", op.OutboxKind: "outbox", op.ReaderKind: "reader",
		op.DeliveryKind: "delivery", op.QueueKind: "queue", op.EvictedKind: "evicted", op.PieceKind: "piece", op.ReceiptKind: "receipt",
		op.LeaseKind: "lease",
	}[kind]
}

// kindsOf returns the kind of a record, and its traits.
func kindsOf(r op.Adopted) []string {
	kind := op.KindOf(r.Key)
	switch {
	case kind == op.ValueKind && r.Tree:
		kind = op.TreeKind
	case kind == op.ValueKind && r.Lock:
		kind = op.ClientLockKind
	}
	kinds := []string{kindName(kind)}
	if r.Protected {
		kinds = append(kinds, "protected")
	}
	if r.Sticky {
		kinds = append(kinds, "sticky")
	}
	if r.Stored != nil {
		kinds = append(kinds, "compressed")
	}
	if r.Dictionary != nil {
		kinds = append(kinds, "dictionary")
	}
	if r.Deadline != 0 {
		kinds = append(kinds, "deadline")
	}
	return kinds
}

func (k Kinds) addRecord(r op.Adopted) {
	for _, kind := range kindsOf(r) {
		k[kind] = true
	}
}

// AddSnapshot adds what a snapshot of format 4 to 8 holds.
func (k Kinds) AddSnapshot(snapshot []byte) error {
	fsm := raftfsm.New(raftfsm.Config{})
	if err := fsm.Restore(io.NopCloser(bytes.NewReader(snapshot))); err != nil {
		return err
	}
	records, err := recordsOf(fsm)
	for _, r := range records {
		k.addRecord(r)
	}
	k["session"] = k["session"] || fsm.Stats().Sessions > 0
	k["prepared transaction"] = k["prepared transaction"] || fsm.Stats().Locks > 0
	k[fmt.Sprint("snapshot ", binary.BigEndian.Uint16(snapshot[6:]))] = true
	k["hash "+hashOf(snapshot).String()] = true

	// The state machine does not show finished transactions. Their frames are the last ones before the trailer.
	var frames [][]byte
	for rest := snapshot[8:]; len(rest) > 0 && !bytes.HasPrefix(rest, []byte("RRSN")); {
		size := binary.BigEndian.Uint64(rest)
		frames, rest = append(frames, rest[8:8+size]), rest[8+size+4:]
	}
	if fsm.Lineage().Coming == 0 {
		header := frames[0]
		count := int(binary.BigEndian.Uint64(header[len(header)-16:]))
		for _, frame := range frames[len(frames)-1-count : len(frames)-1] {
			k["decision"] = k["decision"] || frame[0] == 'd'
			k["ended transaction"] = k["ended transaction"] || frame[0] == 'e'
		}
	}
	return err
}

// hashOf returns the hash of a valid snapshot. It stands between the magic and the format.
func hashOf(snapshot []byte) op.Hash { return op.Hash(binary.BigEndian.Uint16(snapshot[4:])) }

// addEntry adds the format of an entry, and what its commands leave in the state besides records.
func (k Kinds) addEntry(b []byte) error {
	entry, err := opcodec.DecodeEntry(b)
	for err == nil && entry.Len() > 0 {
		var c op.Command
		if c, err = entry.Next(); err == nil {
			k[c.Op.Code().String()] = true
			k[map[op.Code]string{op.CodePrepare: "prepared transaction", op.CodeDecide: "decision", op.CodeEndTxns: "ended transaction"}[c.Op.Code()]] = true
			k["session"] = k["session"] || c.Session != 0
			k[fmt.Sprint("entry ", b[1])] = true
		}
	}
	return err
}

// AddBackup adds what a backup of format 1 holds.
func (k Kinds) AddBackup(backup []byte) error {
	packed, ok := bytes.CutPrefix(backup, []byte("ringraft backup 1\n"))
	if !ok {
		return fmt.Errorf("a backup of format 1 does not begin with %.20q", backup)
	}
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer z.Close()
	rest, err := z.DecodeAll(packed, nil)
	var snapshot []byte
	for head := true; err == nil && len(rest) > 0; head = false {
		size := binary.BigEndian.Uint32(rest)
		if size == 0 {
			err, snapshot = k.AddSnapshot(snapshot), nil
		} else if !head {
			snapshot = append(snapshot, rest[4:4+size]...)
		}
		rest = rest[4+size:]
	}
	return err
}

// SnapshotKindsAt is KindsAt for a snapshot. A piece lasts only until the next entry, so only the recorded logs must have one.
func SnapshotKindsAt(level uint64) []string {
	return slices.DeleteFunc(KindsAt(level), func(kind string) bool { return kind == "piece" })
}

// LogKindsAt is KindsAt for the entries after a snapshot. The record of a term comes with a split, which ends with a snapshot from the
// level Compact on.
func LogKindsAt(level uint64) []string {
	return slices.DeleteFunc(KindsAt(level), func(kind string) bool { return kind == "term" && level >= op.Compact })
}

// BackupKindsAt is KindsAt for a backup. It waits for transactions to end.
func BackupKindsAt(level uint64) []string {
	return slices.DeleteFunc(SnapshotKindsAt(level), func(kind string) bool { return kind == "prepared transaction" || kind == "decision" })
}
