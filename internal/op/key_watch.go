package op

import (
	"context"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// The version of a record tells whether it has changed. An absent key has none. There are two proofs that it was absent all the time:
//
//   - A [KeyWatch] at a replica covers the time until the transaction is sent, and [CondUnwritten] the rest.
//   - A marker at the [WatchKey] still has its version. It is removed when the key is created. It may also expire or be evicted.

// WatchKey returns the key of the record that goes when something is created at key. Keys may share
// one, if seldom: then it goes too early, never too late.
func (h Hash) WatchKey(key []byte) []byte {
	return AttachedKey(h.SlotOf(key), WatchKind, binary.BigEndian.AppendUint64(nil, xxhash.Sum64(key)))
}

const transientValue = "transient"

// Transient tells watchers that a transaction has created a key and deleted it again. It removes the marker, takes a version of the slot,
// and stores nothing.
func (h Hash) Transient(key []byte) Attach {
	return Attach{Key: h.WatchKey(key), Value: []byte(transientValue)}
}

// IsTransient reports whether a record for a WatchKey comes from [Transient].
func IsTransient(rec Record) bool { return rec.Protected && string(rec.Value) == transientValue }

// KeyWatch notices the writes of one key at one replica.
type KeyWatch interface {
	// Status waits until the replica has applied an index, and no prepared transaction writes the key. It returns the index of the last write
	// that the watch has noticed, or 0, and the next version of the key's slot. complete is false if the watch may have missed a write.
	Status(ctx context.Context, applied uint64) (written, nextVersion uint64, complete bool)
	// Close ends the watch.
	Close()
}
