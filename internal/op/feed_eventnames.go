package op

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// Keyspace events have the names of Redis commands, which records do not tell. So a transaction lists them, in an [Attach] before the
// change of the key. Groups keep no such record: they only add it to their feeds.

// NamedChanges is a prefix for [Follow]. It asks for the events of all keys, and for their [EventNames]. No other request gets those.
const NamedChanges = AttachedPrefix + "named"

// EventNames are the keyspace events that a transaction causes at a key.
type EventNames struct {
	Key   []byte
	Names [][]byte // in order. The first byte of each is its class, as in the setting notify-keyspace-events
	// Changed reports whether the next event of the feed is the net result of them.
	Changed bool
}

// AttachNames returns the operation for the names. number must differ from that of all others in the transaction.
func (h Hash) AttachNames(n EventNames, number int) Attach {
	return Attach{
		Key:   AttachedKey(h.SlotOf(n.Key), NamesKind, binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, xxhash.Sum64(n.Key)), uint64(number))),
		Value: n.AppendTo(nil),
	}
}

// AppendTo appends what [DecodeEventNames] reads.
func (n EventNames) AppendTo(b []byte) []byte {
	return AppendList(AppendBool(AppendBytes(b, n.Key), n.Changed), n.Names, AppendBytes)
}

// DecodeEventNames returns the names in the value of an event whose key is of NamesKind. They refer to its memory.
func DecodeEventNames(value []byte) (EventNames, error) {
	r := NewDecoder(value)
	n := EventNames{Key: r.Bytes("key"), Changed: r.Bool("changed"), Names: r.arguments()}
	return n, r.done()
}
