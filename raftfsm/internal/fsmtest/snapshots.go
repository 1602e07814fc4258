package fsmtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// Sink keeps a snapshot in memory.
type Sink struct {
	bytes.Buffer
	OnWrite           func() // called before each write, if not nil
	Fail              error  // of each write, if not nil
	Closed, Cancelled int
}

func (s *Sink) Write(b []byte) (int, error) {
	if s.OnWrite != nil {
		s.OnWrite()
	}
	if s.Fail != nil {
		return 0, s.Fail
	}
	return s.Buffer.Write(b)
}

func (s *Sink) ID() string { return "test" }

func (s *Sink) Close() error { s.Closed++; return nil }

func (s *Sink) Cancel() error { s.Cancelled++; return nil }

func TakeSnapshot(t Failer, f *raftfsm.FSM) raft.FSMSnapshot {
	t.Helper()
	snap, err := f.Snapshot()
	if err != nil {
		t.Fatalf("Snapshot: %v", err)
	}
	return snap
}

// Persist writes and releases snap.
func Persist(t Failer, snap raft.FSMSnapshot) []byte {
	t.Helper()
	var s Sink
	if err := snap.Persist(&s); err != nil {
		t.Fatalf("Persist: %v", err)
	}
	snap.Release()
	if s.Closed != 1 || s.Cancelled != 0 {
		t.Fatalf("sink closed %d and cancelled %d times, want 1 and 0", s.Closed, s.Cancelled)
	}
	return s.Bytes()
}

func Restore(f *raftfsm.FSM, snapshot []byte) error {
	return f.Restore(io.NopCloser(bytes.NewReader(snapshot)))
}

// Restored returns a new state machine with the snapshot.
func Restored(t Failer, snapshot []byte) *raftfsm.FSM {
	t.Helper()
	f := Limited(1 << 40)
	if err := Restore(f, snapshot); err != nil {
		t.Fatalf("Restore: %v", err)
	}
	return f
}

// BackedUp returns the sorted keys of all records that a backup takes from a snapshot.
func BackedUp(t Failer, snapshot []byte) (keys []string) {
	t.Helper()
	contents, err := raftfsm.Read(bytes.NewReader(snapshot), func(_ uint16, records []op.Adopted) error {
		for _, r := range records {
			keys = append(keys, string(r.Key))
		}
		return nil
	})
	if err != nil || contents.Records != uint64(len(keys)) {
		t.Fatalf("%d records of %d, %v", len(keys), contents.Records, err)
	}
	slices.Sort(keys)
	return keys
}

func Reloaded(t *testing.T, f *raftfsm.FSM) *raftfsm.FSM {
	return Restored(t, Persist(t, TakeSnapshot(t, f)))
}

// SmallSnapshot has everything that a snapshot can have in about a kilobyte: of four
// sessions one without an answer, one without a floor, and one ended and removed.
func SmallSnapshot(t Failer) []byte {
	f := Limited(5000)
	Do(t, f, 1000, Set("{s}a", "one"), Set("{s}b", ""), Set("other", "two"), Set("gone", "x"),
		op.Set{Key: []byte("p"), Value: []byte("three"), Protect: true, TTL: 50},
		op.Delete{Key: []byte("gone")})
	for range 4 {
		Open(t, f, 1000)
	}
	for _, c := range []op.Command{
		{Session: 1, Sequence: 3, Op: op.Set{Key: []byte("n"), Value: []byte("7")}},
		{Session: 1, Sequence: 5, Acknowledged: 3, Op: op.Add{Key: []byte("n"), Delta: -9}},
		{Session: 1, Sequence: 4, Op: op.Add{Key: []byte("other"), Delta: 1}},
		{Session: 2, Sequence: 1, Op: op.Delete{Key: []byte("n")}},
		{Session: 4, Sequence: 9, Acknowledged: 9, Op: op.Expire{Key: []byte("other"), TTL: 900_000}},
	} {
		Run(t, f, 2000, c)
	}
	Do(t, f, 1000+op.MinSessionTTL, groupop.Sweep{Limit: 9})
	return Persist(t, TakeSnapshot(t, f))
}

// SealSessions is seal with session blocks.
func SealSessions(t Failer, h snapfile.Header, digest uint64, blocks, sessions [][]byte) []byte {
	t.Helper()
	var count snapfile.Tally
	for _, b := range sessions {
		_, _ = count.AddSession(b)
	}
	if h.Sessions == 0 {
		h.Sessions = uint64(len(sessions))
	}
	if h.SessionBytes == 0 {
		h.SessionBytes = count.SessionBytes
	}
	for _, b := range blocks {
		_, _ = count.AddBlock(b, nil) // the block may be wrong: that is the reader's to find
	}
	if h.Slots == 0 {
		h.Slots = uint64(len(blocks))
	}
	if h.Records == 0 {
		h.Records = count.Records
	}
	if h.Bytes == 0 {
		h.Bytes = count.Bytes
	}
	if digest == 0 {
		digest = count.Digest(h)
	}
	var out bytes.Buffer
	w := frame.NewWriter(&out)
	err := errors.Join(snapfile.WritePreamble(w, op.XXHash, snapfile.FormatPlain), w.Fields(h))
	for _, b := range slices.Concat(blocks, sessions) {
		err = errors.Join(err, w.Frame(b))
	}
	err = errors.Join(err, w.Fields(snapfile.Trailer{Records: h.Records, Digest: digest, Checksum: w.Checksum()}), w.Flush())
	if err != nil {
		t.Fatalf("seal: %v", err)
	}
	return out.Bytes()
}

// RawSession has the fields of a session's block, with any values.
type RawSession struct {
	Id, Floor, Owner uint64
	Ttl, Deadline    int64
	Answers          []RawAnswer
}

type RawAnswer struct {
	Sequence uint64
	Result   []byte
}

func (x *RawSession) Encode() (b []byte) {
	for _, word := range []uint64{x.Id, uint64(x.Ttl), uint64(x.Deadline), x.Floor, x.Owner} {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	for _, a := range x.Answers {
		b = binary.BigEndian.AppendUint64(b, a.Sequence)
		b = binary.BigEndian.AppendUint32(b, uint32(len(a.Result)))
		b = append(b, a.Result...)
	}
	return b
}
