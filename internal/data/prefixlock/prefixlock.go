// Package prefixlock has the records of a prefix lock, which the executor and the state machine share.
//
// A lock is a record of op.PieceKind whose value lists prefixes. Further such records list the keys that its commit deletes. They are
// numbered from 0 on, without gaps. See docs/decisions/0119-invalidation.md.
package prefixlock

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
)

const (
	// Lease is how long a lock lasts without a renewal, in ms.
	Lease = 5000
	// MaxPrefixes is how many prefixes a lock can have.
	MaxPrefixes = 2 * database.Count
	// MaxPrefixBytes is how long each can be.
	MaxPrefixBytes = 256
)

// The name of a lock is the marker and an id. That of a list also has a number. No other piece has so long a name.
const (
	marker      = "prefix-lock:"
	idBytes     = 8
	numberBytes = 4
)

// Name returns the name of a lock's attached record.
func Name(id uint64) []byte { return binary.BigEndian.AppendUint64([]byte(marker), id) }

// ListKey returns the key of a list of deleted keys.
func ListKey(lock []byte, number int) []byte {
	return binary.BigEndian.AppendUint32(slices.Clip(lock), uint32(number))
}

// IsLock reports whether the key of a piece is that of a lock.
func IsLock(piece []byte) bool { return hasMarker(piece, idBytes) }

// IsList reports whether the key of a piece is that of a list.
func IsList(piece []byte) bool { return hasMarker(piece, idBytes+numberBytes) }

func hasMarker(piece []byte, bytesBehind int) bool {
	return len(piece) > bytesBehind && bytes.HasSuffix(piece[:len(piece)-bytesBehind], []byte(marker))
}

// Append adds a key or a prefix to the value of a record.
func Append(list, key []byte) []byte {
	return append(binary.AppendUvarint(list, uint64(len(key))), key...)
}

// Cut returns the first key of such a value. ok is false if the value is empty or damaged.
func Cut(list []byte) (key, rest []byte, ok bool) {
	length, head := binary.Uvarint(list)
	if head <= 0 || length > uint64(len(list)-head) {
		return nil, nil, false
	}
	end := head + int(length)
	return list[head:end:end], list[end:], true
}

// All ranges over the keys of such a value. They refer to its memory.
func All(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for key, rest, ok := Cut(list); ok; key, rest, ok = Cut(rest) {
			if !yield(key) {
				return
			}
		}
	}
}

// Lock is the decoded record of a lock.
type Lock struct {
	Key      []byte
	Prefixes Prefixes
}

// Prefixes are those of a lock. Each covers only keys of its own database, so the empty one covers database 0.
type Prefixes [][]byte

// Index returns the position of the first prefix that covers a client's key, or -1.
func (p Prefixes) Index(key []byte) int {
	for i, prefix := range p {
		if bytes.HasPrefix(key, prefix) && databaseOf(key) == databaseOf(prefix) {
			return i
		}
	}
	return -1
}

// Cover reports whether one of them covers a client's key.
func (p Prefixes) Cover(key []byte) bool { return p.Index(key) >= 0 }

// Overlap reports whether both cover a common key.
func (p Prefixes) Overlap(other Prefixes) bool {
	return slices.ContainsFunc(other, p.Cover) || slices.ContainsFunc(p, other.Cover)
}

// InAny reports whether one of them is in one of the databases.
func (p Prefixes) InAny(databases database.Set) bool {
	return slices.ContainsFunc(p, func(prefix []byte) bool { return databases.Has(databaseOf(prefix)) })
}

func databaseOf(key []byte) int {
	db, _ := database.Split(key)
	return db
}
