package checksum

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
)

const size = 8

// Append gives an entry new extensions, which end with its checksum.
func Append(e *raft.Log) {
	ext := make([]byte, len(e.Extensions), len(e.Extensions)+size)
	copy(ext, e.Extensions)
	e.Extensions = binary.LittleEndian.AppendUint64(ext, sum(e))
}

// Remove takes the checksum off and reports whether it is the entry's.
func Remove(e *raft.Log) bool {
	n := len(e.Extensions) - size
	if n < 0 {
		return false
	}
	want := binary.LittleEndian.Uint64(e.Extensions[n:])
	e.Extensions = e.Extensions[:n]
	if n == 0 {
		e.Extensions = nil
	}
	return sum(e) == want
}

// sum covers all that matters: AppendedAt tells people how old an entry is.
func sum(e *raft.Log) uint64 {
	var head [25]byte
	binary.LittleEndian.PutUint64(head[0:], e.Index)
	binary.LittleEndian.PutUint64(head[8:], e.Term)
	binary.LittleEndian.PutUint64(head[16:], uint64(len(e.Data)))
	head[24] = byte(e.Type)
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(head[:]) // never fails
	_, _ = d.Write(e.Data)
	_, _ = d.Write(e.Extensions)
	return d.Sum64()
}
