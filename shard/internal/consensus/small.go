package consensus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// SmallState is a state that a snapshot holds as one piece, for example the cluster map.
type SmallState interface {
	// Apply applies a command and returns the answer for its proposer.
	Apply(command []byte) (answer any)
	// Encode returns the state.
	Encode() []byte
	// Decode reads what Encode returned. Install replaces the present state by it.
	Decode(encoded []byte) (install func(), err error)
}

// smallMachine is the state machine of a small state. Raft calls it from one goroutine. Load,
// Applied and Wait may be called from any.
type smallMachine struct {
	SmallState

	mu      sync.Mutex
	applied uint64
	moved   chan struct{} // closed, and replaced, when applied changes
}

// SmallMachine returns the state machine that holds s.
func SmallMachine(s SmallState) Machine {
	return &smallMachine{SmallState: s, moved: make(chan struct{})}
}

// Apply applies one entry.
func (m *smallMachine) Apply(l *raft.Log) (answer any) {
	if l.Type == raft.LogCommand {
		answer = m.SmallState.Apply(l.Data)
	}
	m.reach(l.Index)
	return answer
}

// ApplyBatch applies entries.
func (m *smallMachine) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	for i, l := range logs {
		answers[i] = m.Apply(l)
	}
	return answers
}

func (m *smallMachine) reach(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.applied = index
	close(m.moved)
	m.moved = make(chan struct{})
}

// Applied returns the last index that the state shows.
func (m *smallMachine) Applied() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.applied
}

// Wait returns when the state shows index, or with ctx's error.
func (m *smallMachine) Wait(ctx context.Context, index uint64) error {
	for {
		m.mu.Lock()
		applied, moved := m.applied, m.moved
		m.mu.Unlock()
		if applied >= index {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// A snapshot of a small state: magic, applied index, length, the encoded state, CRC32C of
// all before. The first such state was the cluster map.
const (
	smallMagic       = "RRMETA01"
	smallHeader      = len(smallMagic) + 8 + 4
	smallMaxSnapshot = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type smallSnapshot []byte

// Snapshot encodes the state at once.
func (m *smallMachine) Snapshot() (raft.FSMSnapshot, error) {
	return encodeSmall(m.Applied(), m.Encode()), nil
}

func encodeSmall(applied uint64, body []byte) smallSnapshot {
	b := append([]byte(nil), smallMagic...)
	b = binary.BigEndian.AppendUint64(b, applied)
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
	b = append(b, body...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// StoreSmall is Store for a small state.
func (s Seed) StoreSmall(store Store, state SmallState) error {
	return s.Store(store, bytes.NewReader(encodeSmall(s.Index, state.Encode())))
}

func (s smallSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return fmt.Errorf("write the snapshot: %w", err)
	}
	return sink.Close()
}

func (s smallSnapshot) Release() {}

// Restore replaces the state by that of a snapshot. After an error the state is unchanged.
func (m *smallMachine) Restore(snapshot io.ReadCloser) error {
	_, install, err := m.Load(snapshot)
	if err != nil {
		return err
	}
	return install()
}

// Load reads a snapshot. See Machine.
func (m *smallMachine) Load(snapshot io.Reader) (index uint64, install func() error, err error) {
	b, err := io.ReadAll(io.LimitReader(snapshot, smallMaxSnapshot+1))
	if err != nil {
		return 0, nil, fmt.Errorf("read the snapshot: %w", err)
	}
	index, body, err := decodeSmall(b)
	if err != nil {
		return 0, nil, fmt.Errorf("the snapshot is damaged: %w", err)
	}
	replace, err := m.Decode(body)
	if err != nil {
		return 0, nil, fmt.Errorf("the snapshot is damaged: %w", err)
	}
	return index, func() error { replace(); m.reach(index); return nil }, nil
}

func decodeSmall(b []byte) (index uint64, body []byte, err error) {
	if len(b) < smallHeader+4 || len(b) > smallMaxSnapshot || string(b[:len(smallMagic)]) != smallMagic {
		return 0, nil, fmt.Errorf("%d bytes in an unknown format", len(b))
	}
	sum := len(b) - 4
	if crc32.Checksum(b[:sum], castagnoli) != binary.BigEndian.Uint32(b[sum:]) {
		return 0, nil, errors.New("wrong checksum")
	}
	body = b[smallHeader:sum]
	if uint32(len(body)) != binary.BigEndian.Uint32(b[smallHeader-4:]) {
		return 0, nil, errors.New("wrong length")
	}
	return binary.BigEndian.Uint64(b[len(smallMagic):]), body, nil
}
