package op

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// RecordKind says what a record is for. A record of another kind than ValueKind is attached: the
// nodes keep it beside the records of clients. Scans pass over it, and no client can name it.
// In all other respects it is a record like others. See docs/decisions/0034-kinds-and-the-gate.md.
//
// An attached record is known by a slot, a kind and a name. Operations, logs and snapshots write
// these as one key, see [AttachedKey]. So it can be written in one entry with any record of its slot.
type RecordKind uint8

// MaxKinds is how many kinds the cache can tell apart.
const MaxKinds = 32

// The kinds. Their numbers are in no log and no snapshot, their letters are.
const (
	ValueKind RecordKind = iota // a client's own
	// TreeKind is a client's own record, too: that of a hash, set, sorted set, list or stream. Its key does not tell, see
	// Record.Tree.
	TreeKind
	// ClientLockKind is a client's own record, too: the lock of a Redis client. Its key does not tell, see Record.Lock.
	ClientLockKind
	// MediaKind is of the media types of values. Clients of the native protocol can name these,
	// since export and import carry them.
	MediaKind
	ClaimKind  // of idempotency keys: who does the request
	AnswerKind // of idempotency keys: what it came to
	WatchKind  // see WatchKey
	TicketKind // see UnderReservation. Release 1.0.0 also stores records of this kind
	LockKind   // see package lockop
	GuardKind  // see Fenced
	LimitKind  // see Take
	TermKind   // see Lead
	PageKind   // of a tree, see collection.go
	GhostKind  // of a removed tree, whose pages are still there
	InviteKind // see Invite
	// FunctionKind is of the libraries of functions that Redis clients have loaded.
	FunctionKind
	// EventKind is of the events of outboxes. When a group is full, they are evicted in an order of their own, so their number must be
	// lru.EventKind.
	EventKind
	OutboxKind   // of what a slot has of an outbox, see package outboxop
	ReaderKind   // of how far a group of consumers has read that
	DeliveryKind // of elements on their way to a client, see Pop
	QueueKind    // see queue.go
	EvictedKind  // of the lists of keys that S3-FIFO has evicted
	PieceKind    // see Staged and LockPrefixes
	NamesKind    // see EventNames
	ReceiptKind  // of the results of Redis commands that a node has forwarded
	LeaseKind    // of load leases, see load_lease.go
	OtherKind    // of a letter that this version does not know
)

// KindTraits say what may be done with records of a kind. See [RecordKind.Has].
type KindTraits uint8

const (
	// OfFronts: the fronts keep these records beside values and requests. No client has named them, and FLUSHALL
	// removes them.
	OfFronts KindTraits = 1 << iota
	// Rationed: protected records of this kind share a part of the group's memory, see Record. Clients write the others.
	Rationed
	// Restorable records mean something in another cluster.
	Restorable
)

// recordKinds has a row for each kind. The letter is in the keys of attached records, and stands for one kind for ever. The high databases have
// taken @. If the state machine must treat a kind specially, it also has a row in raftfsm/internal/records/kinds.go.
var recordKinds = [...]struct {
	letter byte
	traits KindTraits
}{
	ValueKind:      {0, Restorable},
	TreeKind:       {0, Restorable},
	ClientLockKind: {0, Restorable},
	MediaKind:      {'t', OfFronts | Restorable},
	ClaimKind:      {'c', OfFronts | Rationed},
	AnswerKind:     {'a', OfFronts | Rationed | Restorable},
	WatchKind:      {'w', OfFronts | Rationed},
	TicketKind:     {'o', OfFronts | Rationed},
	LockKind:       {'l', Restorable},
	GuardKind:      {'g', 0},
	LimitKind:      {'r', Restorable},
	TermKind:       {'m', 0},
	PageKind:       {'p', Restorable},
	GhostKind:      {'x', Restorable}, // else its pages would stay for ever
	InviteKind:     {'i', Rationed},
	FunctionKind:   {'f', Restorable},
	EventKind:      {'e', Restorable},
	OutboxKind:     {'n', Restorable},
	ReaderKind:     {'u', Restorable},
	DeliveryKind:   {'d', OfFronts | Restorable}, // else elements would be missing
	QueueKind:      {'q', Restorable},
	EvictedKind:    {'v', 0},
	PieceKind:      {'s', 0},
	NamesKind:      {'k', 0},
	ReceiptKind:    {'j', Rationed},
	LeaseKind:      {'y', Rationed},
	OtherKind:      {0, Rationed | Restorable},
}

var kindByLetter = kindsByLetter()

func kindsByLetter() (all [256]RecordKind) {
	for letter := range all {
		all[letter] = OtherKind
	}
	for kind := MediaKind; kind < OtherKind; kind++ {
		all[recordKinds[kind].letter] = kind
	}
	return all
}

// Has reports whether records of this kind have all of the traits.
func (k RecordKind) Has(all KindTraits) bool { return recordKinds[k].traits&all == all }

// AttachedPrefix is what the keys of attached records start with. The slot, big-endian, the
// kind's letter and the name follow.
const AttachedPrefix = "\x00ringraft\x00"

// EmptyKey stores what Redis clients have at the empty key of database 0, since operations take no empty key. It names no slot, so it
// is a client's own record.
const EmptyKey = database.EmptyKey

// AttachedHead is the length of such a key without the name.
const AttachedHead = len(AttachedPrefix) + 3

// AttachedKey returns the key of the attached record of a kind and name in slot.
func AttachedKey(slot uint16, kind RecordKind, name []byte) []byte {
	return append(appendAttachedHead(make([]byte, 0, AttachedHead+len(name)), slot, kind), name...)
}

func appendAttachedHead(b []byte, slot uint16, kind RecordKind) []byte {
	b = binary.BigEndian.AppendUint16(append(b, AttachedPrefix...), slot)
	return append(b, recordKinds[kind].letter)
}

// MediaKey returns the key of the record that holds the media type of the value at key.
func (h Hash) MediaKey(key []byte) []byte {
	name := sha256.Sum256(key) // a key may be too long to be part of another
	return AttachedKey(h.SlotOf(key), MediaKind, name[:])
}

// KindOf returns the kind of the record at key. It costs next to nothing for nearly all keys of
// clients.
func KindOf(key []byte) RecordKind {
	if len(key) == 0 || key[0] != AttachedPrefix[0] {
		return ValueKind
	}
	return attachedKind(key)
}

// attachedKind is not inlined, so that KindOf can be.
//
//go:noinline
func attachedKind(key []byte) RecordKind {
	if _, attached := attachedSlot(key); !attached {
		return ValueKind
	}
	return kindByLetter[key[len(AttachedPrefix)+2]]
}

// attachedSlot returns the slot that the key of an attached record names. Any other key
// is not attached.
func attachedSlot(key []byte) (slot uint16, attached bool) {
	if len(key) < AttachedHead || string(key[:len(AttachedPrefix)]) != AttachedPrefix {
		return 0, false
	}
	slot = binary.BigEndian.Uint16(key[len(AttachedPrefix):])
	return slot, slot < Slots && !database.IsHigh(key)
}

// CheckClientKey refuses a key that belongs to an attached record.
func CheckClientKey(key []byte) *Error {
	if KindOf(key) == ValueKind {
		return nil
	}
	return errReservedKey()
}

func errReservedKey() *Error {
	return Invalid("key", "starts with %q: the nodes keep records of their own there; choose another key", AttachedPrefix)
}
