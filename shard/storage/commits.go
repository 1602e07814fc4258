package storage

import (
	"encoding/binary"
	"errors"
	"os"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

const (
	commitsFile = "commits"
	maxCommits  = 4 << 10           // bytes
	commitsHead = checksumBytes + 2 // the checksum and the length of the content
)

// commitStore holds a replica's note of its committed entries.
type commitStore interface {
	save(encoded []byte) error
	load() []byte
}

// SaveCommits notes which entries are committed. It does not sync, so a power cut may leave an older note, or none.
func (r *Replica) SaveCommits(encoded []byte) error {
	if r.isClosed() {
		return errClosed
	}
	return r.commits.save(encoded)
}

// LoadCommits returns what SaveCommits has saved, or nil if that is missing or damaged.
func (r *Replica) LoadCommits() []byte { return r.commits.load() }

// fileCommits is a path. The file is overwritten in place: some file systems flush a file that is truncated or renamed.
type fileCommits string

func (path fileCommits) save(encoded []byte) error {
	f, err := os.OpenFile(string(path), os.O_CREATE|os.O_WRONLY, fileMode)
	if err != nil {
		return err
	}
	head := binary.BigEndian.AppendUint64(nil, xxhash.Sum64(encoded))
	head = binary.BigEndian.AppendUint16(head, uint16(len(encoded)))
	_, err = f.Write(append(head, encoded...))
	return errors.Join(err, f.Close())
}

func (path fileCommits) load() []byte {
	b, err := readBounded(string(path), maxCommits)
	if err != nil || len(b) < commitsHead {
		return nil
	}
	end := commitsHead + int(binary.BigEndian.Uint16(b[checksumBytes:]))
	if end > len(b) || xxhash.Sum64(b[commitsHead:end]) != binary.BigEndian.Uint64(b) {
		return nil
	}
	return b[commitsHead:end]
}

type memoryCommits struct{ encoded atomic.Value }

func (m *memoryCommits) save(encoded []byte) error {
	m.encoded.Store(encoded)
	return nil
}

func (m *memoryCommits) load() []byte {
	encoded, _ := m.encoded.Load().([]byte)
	return encoded
}
