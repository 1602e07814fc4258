package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// refuses expects that f refuses the snapshot and stays as it is.
func refuses(t *testing.T, f *raftfsm.FSM, what string, snapshot []byte) error {
	t.Helper()
	before := f.State()
	err := Restore(f, snapshot)
	if err == nil {
		t.Errorf("%s: restored", what)
	}
	if f.State() != before {
		t.Errorf("%s: the state was replaced", what)
	}
	return err
}

func TestRestoreRefusesDamage(t *testing.T) {
	t.Parallel()
	snapshot := SmallSnapshot(t)
	f := Limited(5000)
	Do(t, f, 1, Set("mine", "v"))
	before, mark := Dump(f), f.Mark()
	for i := range snapshot {
		for _, flip := range []byte{0x01, 0x80, 0xff} {
			damaged := bytes.Clone(snapshot)
			damaged[i] ^= flip
			refuses(t, f, fmt.Sprintf("byte %d of %d flipped by %#x", i, len(snapshot), flip), damaged)
		}
		refuses(t, f, fmt.Sprintf("cut to %d of %d bytes", i, len(snapshot)), snapshot[:i])
	}
	refuses(t, f, "a byte behind the end", append(bytes.Clone(snapshot), 0))
	refuses(t, f, "two snapshots", append(bytes.Clone(snapshot), snapshot...))
	if got := Dump(f); got != before || f.Mark() != mark {
		t.Errorf("state\n%swant\n%s", got, before)
	}
	if err := Restore(f, snapshot); err != nil {
		t.Errorf("the snapshot without damage: %v", err)
	}
}

func TestRestoreSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	snapshot := SmallSnapshot(t)
	change := func(at int, b ...byte) []byte {
		s := bytes.Clone(snapshot)
		copy(s[at:], b)
		return s
	}
	firstBlock := preambleSize + 8 + binary.Size(snapfile.Header{}) + 4
	tests := []struct {
		behaviour string
		snapshot  []byte
		want      string
	}{
		{"empty", nil, "cut off at byte 0"},
		{"another file", change(0, 'P', 'K'), `starts with "PKSN"`},
		{"a newer format", change(7, 9), "format 9; this program reads formats 4 to 8"},
		{"the format before transactions", change(7, 2), "format 2; this program reads formats 4 to 8"},
		{"the format before sessions", change(7, 1), "format 1; this program reads formats 4 to 8"},
		{"damaged header", change(preambleSize+8, 0xff), "header: the frame at byte 8 is damaged"},
		{"damaged block", change(firstBlock+8+snapfile.BlockHead, 0xff), fmt.Sprintf("the frame at byte %d is damaged", firstBlock)},
		{"cut in a block", snapshot[:firstBlock+20], fmt.Sprintf("cut off at byte %d", firstBlock+20)},
		{"cut before the trailer", snapshot[:len(snapshot)-36], fmt.Sprintf("trailer: it is cut off at byte %d", len(snapshot)-36)},
		{"damaged trailer", change(len(snapshot)-5, 0xff), "trailer: the frame"},
		{"bytes behind the end", append(bytes.Clone(snapshot), 1), fmt.Sprintf("bytes follow its end at byte %d", len(snapshot))},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			err := refuses(t, raftfsm.New(raftfsm.Config{Group: "g7"}), test.behaviour, test.snapshot)
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "g7") {
				t.Errorf("error %v, want one with %q that names the group", err, test.want)
			}
		})
	}
}

func TestRestoreRefusesAnotherSnapshotsHeader(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("a", "1"))
	early := Persist(t, TakeSnapshot(t, f))
	f.Apply(&raft.Log{Index: 9, Type: raft.LogConfiguration})
	late := Persist(t, TakeSnapshot(t, f))
	head := preambleSize + 8 + binary.Size(snapfile.Header{}) + 4
	err := refuses(t, f, "the header of index 1 before the blocks of index 9", append(early[:head:head], late[head:]...))
	if err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("error %v, want one about the checksum", err)
	}
}

// seal writes a snapshot with right checksums around any header and blocks. Counts
// that h leaves at 0 are made right.
func seal(t Failer, h snapfile.Header, digest uint64, blocks ...[]byte) []byte {
	t.Helper()
	return SealSessions(t, h, digest, blocks, nil)
}

func TestRestoreRefusesWhatNoStateWrites(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("a", "1"), Set("b", "2"))
	slotA, slotB := op.XXHash.SlotOf([]byte("a")), op.XXHash.SlotOf([]byte("b"))
	a, b := BlockOf(f.State(), slotA), BlockOf(f.State(), slotB)
	if slotA > slotB {
		a, b = b, a
	}
	change := func(at int, with byte) []byte {
		c := bytes.Clone(a)
		c[at] = with
		return c
	}
	h := snapfile.Header{MaxBytes: 1000, Stamp: 2}
	alone := snapfile.Header{MaxBytes: 1000, Stamp: 2, Bytes: Cost("a", "1")}
	tests := []struct {
		behaviour string
		snapshot  []byte
		want      string // part of the error, "" if there is none
	}{
		{"nothing wrong", seal(t, h, 0, a, b), ""},
		{"blocks out of order", seal(t, h, 0, b, a), "follows slot"},
		{"a block twice", seal(t, h, 0, a, a), "follows slot"},
		{"a slot past the last", seal(t, alone, 0, change(0, 0xff)), "over the last one"},
		{"a slot without versions", seal(t, h, 0, a[:2:2], make([]byte, 10)), "too few"},
		{"a version counter of 0", seal(t, alone, 0, change(9, 0)), "never written"},
		{"a record of another slot", seal(t, alone, 0, change(len(a)-2, 'z')), "belongs to slot"},
		{"a version over the counter", seal(t, alone, 0, change(snapfile.BlockHead+15, 9)), "over the slot's counter"},
		{"unknown flags", seal(t, alone, 0, change(snapfile.BlockHead+32, 12)), "flags 0xc"},
		{"a record's head cut off", seal(t, alone, 0, a[:snapfile.BlockHead+5]), "cut off"},
		{"a record cut off", seal(t, alone, 0, a[:len(a)-1]), "cut off"},
		{"a stamp over the count", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 1}, 0, a, b), "stamp"},
		{"fewer slots than announced", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 2, Slots: 3}, 0, a, b), "follows slot"},
		{"more slots than announced", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 2, Slots: 1}, 0, a, b), "trailer"},
		{"another count of records", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 2, Records: 3}, 0, a, b), "3"},
		{"another count of bytes", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 2, Bytes: 500}, 0, a, b), "500"},
		{"a negative count of bytes", seal(t, snapfile.Header{MaxBytes: 1000, Stamp: 2, Bytes: -1}, 0, a, b), "-1 bytes"},
		{"another digest", seal(t, h, 77, a, b), "digest"},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			if test.want == "" {
				Restored(t, test.snapshot)
				return
			}
			err := refuses(t, NewFSM(), test.behaviour, test.snapshot)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want one with %q", err, test.want)
			}
		})
	}
}

// TestRestoreTakesNoMemoryForALength is not parallel: it measures what is allocated.
func TestRestoreTakesNoMemoryForALength(t *testing.T) {
	snapshot := seal(t, snapfile.Header{MaxBytes: math.MaxInt64, Bytes: math.MaxInt64, Slots: 1}, 1)
	block := preambleSize + 8 + binary.Size(snapfile.Header{}) + 4
	for _, length := range []uint64{4 << 30, 1 << 40, math.MaxInt64, math.MaxUint64} {
		binary.BigEndian.PutUint64(snapshot[block:], length)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		refuses(t, NewFSM(), fmt.Sprintf("a block of %d bytes", length), snapshot)
		runtime.ReadMemStats(&after)
		if got := after.TotalAlloc - before.TotalAlloc; got > 4<<20 {
			t.Errorf("a length of %d made it allocate %d bytes", length, got)
		}
	}
}

func TestCountsOutliveARestore(t *testing.T) {
	t.Parallel()
	f := Limited(100)
	Do(t, f, 0, Set("a", "1"), Set("b", "1"), op.Expire{Key: []byte("b"), TTL: 5})
	Do(t, f, 5, groupop.Sweep{Limit: 1})
	if err := Restore(f, SmallSnapshot(t)); err != nil {
		t.Fatal(err)
	}
	if s := f.Stats(); s.Evicted != 1 || s.Expired != 1 || s.Keys != 3 {
		t.Errorf("%+v, want 1 evicted, 1 expired and the snapshot's 3 keys", s)
	}
}

func TestRestoreRefusesSessionsThatNoStateHas(t *testing.T) {
	t.Parallel()
	const now = 50_000
	good := func() *RawSession {
		ok := (&op.Result{Version: 1}).AppendTo(nil)
		return &RawSession{Id: 7, Ttl: op.MinSessionTTL, Deadline: now, Floor: 3, Answers: []RawAnswer{{Sequence: 3, Result: ok}, {Sequence: 5, Result: ok}}}
	}
	changed := func(change func(x *RawSession)) []byte {
		x := good()
		change(x)
		return x.Encode()
	}
	plain := good().Encode()
	earlier := changed(func(x *RawSession) { x.Id = 6 })
	h := snapfile.Header{MaxBytes: 1000, Time: now, Opened: 7}
	with := func(change func(h *snapfile.Header)) snapfile.Header {
		c := h
		change(&c)
		return c
	}
	one := with(func(h *snapfile.Header) { h.SessionBytes = 1 << 30 })
	tests := []struct {
		behaviour string
		header    snapfile.Header
		sessions  [][]byte
		want      string // part of the error, "" if there is none
	}{
		{"nothing wrong", h, [][]byte{earlier, plain}, ""},
		{"out of order", h, [][]byte{plain, earlier}, "session 6 follows session 7"},
		{"twice", h, [][]byte{plain, plain}, "session 7 follows session 7"},
		{"id 0", one, [][]byte{changed(func(x *RawSession) { x.Id = 0 })}, "session 0 follows"},
		{"more than were opened", with(func(h *snapfile.Header) { h.Opened = 6 }), [][]byte{plain}, "only 6 were opened"},
		{"too short a ttl", one, [][]byte{changed(func(x *RawSession) { x.Ttl = op.MinSessionTTL - 1 })}, "ttl of 9999"},
		{"too long a ttl", one, [][]byte{changed(func(x *RawSession) { x.Ttl = op.MaxSessionTTL + 1 })}, "ttl of"},
		{"used in the future", h, [][]byte{changed(func(x *RawSession) { x.Deadline = now + x.Ttl + 1 })}, "deadline 60001"},
		{"used before all time", h, [][]byte{changed(func(x *RawSession) { x.Deadline = x.Ttl - 1 })}, "deadline 9999"},
		{"a deadline that wraps", h, [][]byte{changed(func(x *RawSession) { x.Deadline = math.MinInt64 })}, "deadline -"},
		{"floor 0", one, [][]byte{changed(func(x *RawSession) { x.Floor = 0 })}, "sequence 0"},
		{"an acknowledged answer", one, [][]byte{changed(func(x *RawSession) { x.Floor = 4 })}, "answer to 3 comes where one to 4"},
		{"an answer twice", one, [][]byte{changed(func(x *RawSession) { x.Answers[1].Sequence = 3 })}, "answer to 3 comes where one to 4"},
		{"no result", one, [][]byte{changed(func(x *RawSession) { x.Answers[0].Result = []byte{0x07} })}, "the answer to 3: result"},
		{"too many answers", one, [][]byte{changed(func(x *RawSession) {
			for i := range uint64(op.MaxUnacknowledged) {
				x.Answers = append(x.Answers, RawAnswer{Sequence: 6 + i, Result: []byte{0x90}})
			}
		})}, "4098 answers"},
		{"an answer's head cut off", one, [][]byte{plain[:len(plain)-7]}, "cut off"},
		{"an answer cut off", one, [][]byte{plain[:len(plain)-1]}, "cut off"},
		{"a session cut off", one, [][]byte{plain[:len(new(RawSession).Encode())-1]}, "too few"},
		{"fewer than announced", with(func(h *snapfile.Header) { h.Sessions = 2 }), [][]byte{plain}, "too few"},
		{"another count of bytes", with(func(h *snapfile.Header) { h.SessionBytes = 500 }), [][]byte{plain}, "of 500"},
		{"a negative count of bytes", with(func(h *snapfile.Header) { h.SessionBytes = -1 }), nil, "-1 of sessions"},
		{"more sessions than there can be", with(func(h *snapfile.Header) { h.Sessions = op.MaxSessions + 1 }), nil, "16385 sessions"},
		{"a time before all time", with(func(h *snapfile.Header) { h.Time = -1 }), nil, "time of -1"},
		{"a time after all time", with(func(h *snapfile.Header) { h.Time = snapfile.MaxTime + 1 }), nil, "time of"},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			snapshot := SealSessions(t, test.header, 0, nil, test.sessions)
			if test.want == "" {
				Restored(t, snapshot)
				return
			}
			err := refuses(t, NewFSM(), test.behaviour, snapshot)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want one with %q", err, test.want)
			}
		})
	}
}

// watchedSource calls watch after each read.
type watchedSource struct {
	io.Reader
	watch func()
}

func (s watchedSource) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	s.watch()
	return n, err
}

// TestMemoryHeldCountsWhatIsBeingRestored beside the records that are there until then.
func TestMemoryHeldCountsWhatIsBeingRestored(t *testing.T) {
	t.Parallel()
	f, snapshot := NewFSM(), SmallSnapshot(t)
	before, most := f.Usage().MemoryHeld(), int64(0)
	source := watchedSource{iotest.OneByteReader(bytes.NewReader(snapshot)), func() { most = max(most, f.Usage().MemoryHeld()) }}
	if err := f.Restore(io.NopCloser(source)); err != nil {
		t.Fatal(err)
	}
	if want := before + f.Stats().Bytes - f.Stats().SessionBytes - f.State().Txns().Bytes(); most != want {
		t.Errorf("%d bytes at most while restoring, want %d", most, want)
	}
	if got, want := f.Usage().MemoryHeld(), f.Stats().MemoryHeld; got != want {
		t.Errorf("%d bytes after the restore, want %d", got, want)
	}
}

// preambleSize is that of the magic, the hash and the format.
const preambleSize = 8
