package command

import (
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
)

// HashEvents is the class of the keyspace events of hashes.
const HashEvents = string(collection.Hash)

// removalRounds bounds the work of RemoveExpiredFields. A round removes 64 fields.
const removalRounds = 64

// FieldRemoval returns one round. Each write of a hash removes expired fields, and this one does nothing else: its condition never holds.
func FieldRemoval(key []byte) op.Element {
	return op.Element{Key: key, Name: []byte("hpexpire"), Args: words("0", "gt", "fields", "1", "")}
}

// RemoveExpiredFields removes some thousand expired fields of the hash at key at most, with the event hexpired. It ignores other types.
func RemoveExpiredFields(t *exec.Tx, key []byte) {
	write := FieldRemoval(key)
	removed := false
	for range removalRounds {
		before := t.WriteSet().Count()
		t.Run(write)
		if t.WriteSet().Count() == before {
			break
		}
		removed = true
		if t.Memory().Large() {
			break
		}
	}
	if removed {
		t.Events().Notify(key, byte(collection.Hash), "hexpired")
	}
}
