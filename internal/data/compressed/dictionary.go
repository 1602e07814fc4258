package compressed

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
)

// maxDictionary bounds an encoded dictionary, in bytes.
const maxDictionary = 128 << 10

// Dictionary has the text that the values of one scope have in common. A nil Dictionary stands for none. Any goroutine may use it.
type Dictionary struct {
	id      ID
	scope   string
	encoded []byte
	content []byte // in zstd's format

	bound atomic.Pointer[Decoders] // nil until a node serves it

	mu   sync.Mutex
	kept []*decoder // idle ones, which bound has counted
}

// Open returns the dictionary with this encoding, which it copies.
func Open(encoded []byte) (*Dictionary, error) {
	scope, head := binary.Uvarint(encoded)
	if head <= 0 || len(encoded) > maxDictionary || scope > uint64(len(encoded)-head) {
		return nil, errors.New("a dictionary has a damaged head")
	}
	sum := sha256.Sum256(encoded)
	d := &Dictionary{id: ID(sum[:]), encoded: bytes.Clone(encoded)}
	d.scope = string(encoded[head:][:scope])
	d.content = d.encoded[head:][scope:]
	if _, err := zstd.InspectDictionary(d.content); err != nil {
		return nil, fmt.Errorf("a dictionary is damaged: %w", err)
	}
	return d, nil
}

func encodeDictionary(scope string, content []byte) []byte {
	b := binary.AppendUvarint(nil, uint64(len(scope)))
	return append(append(b, scope...), content...)
}

// ID returns the name by which values refer to d.
func (d *Dictionary) ID() ID {
	if d == nil {
		return ID{}
	}
	return d.id
}

// Scope returns the prefix of the rule or database whose values d was learned from.
func (d *Dictionary) Scope() string { return d.scope }

// Encoded returns what [Open] takes. The caller must not change it.
func (d *Dictionary) Encoded() []byte {
	if d == nil {
		return nil
	}
	return d.encoded
}
