package archive

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/memstore"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const epoch = 1_700_000_000_000

func second(n int) int64 { return epoch + 1000*int64(n) }

// recorder writes the archive of one group, as a leader would.
type recorder struct {
	t       testing.TB
	store   *memstore.Store
	archive *Archive
	state   *raftfsm.FSM
	end     Position
	pending []logEntry
	sole    bool

	release12 bool // it stores no notes of flushes
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newRecorder(t testing.TB, sole bool, keys Keys) *recorder {
	r := &recorder{t: t, store: memstore.New(nil), state: raftfsm.New(raftfsm.Config{}), sole: sole}
	r.archive = must(Create(t.Context(), r.store, "c1", epoch)).WithKeys(keys)
	r.apply(0, groupop.Configure{Settings: op.GroupSettings{MaxBytes: 1 << 30, Corrected: true, LikeRedis: true, Routine: true, Compact: true}})
	r.beginTimeline()
	m := placement.Map{Slots: slices.Repeat([]uint64{1}, op.Slots)}
	must(r.archive.PutConfig(t.Context(), epoch, EncodeConfig(m)))
	r.point(0, clusterop.PointPeriodic)
	return r
}

func (r *recorder) apply(at int, ops ...op.Write) {
	var entry op.EntryBuilder
	for _, o := range ops {
		entry.Add(op.AppendCommand(nil, op.Command{Op: o}))
	}
	e := logEntry{r.state.Applied() + 2, entry.Build(second(at), nil)} // Raft has entries of its own
	r.state.Apply(&raft.Log{Index: e.index, Type: raft.LogCommand, Data: e.command})
	r.pending = append(r.pending, e)
}

func (r *recorder) beginTimeline() {
	r.end = Position{Timeline: Timeline{1, r.state.Time()}, Index: r.state.Applied(), Time: r.state.Time()}
	r.pending = nil
	r.base()
}

func (r *recorder) base() {
	var snapshot bytes.Buffer
	must(0, writeSnapshot(r.state, &snapshot))
	at := Position{Timeline: r.end.Timeline, Index: r.state.Applied(), Time: r.state.Time()}
	must(r.archive.PutBase(r.t.Context(), at, &snapshot, 0))
}

func (r *recorder) segment() {
	r.end = r.overlap()
	r.pending = nil
}

// overlap stores a segment of which the next leader does not know.
func (r *recorder) overlap() Position {
	var w SegmentWriter
	must(0, w.Begin(r.archive, r.end))
	flushes, _ := r.state.Flushes(r.end.Index)
	for _, e := range r.pending {
		must(0, w.Add(e.index, e.command))
		for _, f := range flushes {
			if f.Index == e.index && !r.release12 {
				w.AddFlush(f)
			}
		}
	}
	mark := r.state.Mark()
	segment, _, err := w.Put(r.t.Context(), SegmentEnd{Index: mark.Index, Digest: mark.Digest, Sole: r.sole})
	return must(segment, err).Position
}

func (r *recorder) point(at int, reason string) {
	mark := r.state.Mark()
	p := Point{Time: second(at), Reason: reason, Config: epoch, Marks: []Mark{{r.end.Timeline, mark.Index, mark.Digest}}}
	must(r.archive.PutPoint(r.t.Context(), p))
}

func set(key string, value any) op.Set {
	return op.Set{Key: []byte(key), Value: fmt.Append(nil, value)}
}

// count writes the number of each second.
func (r *recorder) count(from, to int) {
	for n := from; n <= to; n++ {
		r.apply(n, set("n", n))
		if n%10 == 0 {
			r.segment()
		} else if n%23 == 0 {
			r.overlap()
		}
		if n%27 == 0 {
			r.base()
		}
		if n%20 == 0 {
			r.point(n, clusterop.PointPeriodic)
		}
	}
}

func readerOf(t testing.TB, objects map[string][]byte, identities ...age.Identity) *Reader {
	r := NewReader(must(Open(t.Context(), memstore.New(objects), Keys{Identities: identities})))
	r.Zone = time.UTC
	return r
}

func stateAt(ctx context.Context, r *Reader, when When) (values map[string]string, time int64, err error) {
	in, err := r.Choose(ctx, when)
	if err != nil {
		return nil, 0, err
	}
	values = map[string]string{}
	err = in.Select(ctx, func([]byte) bool { return true }, func(_ uint16, records []op.Adopted) error {
		for _, record := range records {
			values[string(record.Key)] = string(record.Value)
		}
		return nil
	})
	return values, in.Time, err
}

// checkCount fails the test if a time gives a wrong state. It returns the time of the instant.
func checkCount(t *testing.T, objects map[string][]byte, time int64) (int64, error) {
	t.Helper()
	values, chosen, err := stateAt(t.Context(), readerOf(t, objects), When{Time: time})
	want := strings.TrimPrefix(fmt.Sprint((chosen-epoch)/1000), "0")
	if err == nil && (values["n"] != want || chosen > time || chosen < time-pointReach) {
		t.Errorf("at %d ms: got the count %q of %d ms", time-epoch, values["n"], chosen-epoch)
	}
	return chosen, err
}

func TestEachEntryOfASoleGroupIsARestorePoint(t *testing.T) {
	for _, sole := range []bool{true, false} {
		r := newRecorder(t, sole, Keys{})
		r.count(1, 60)
		for n := range 61 {
			want := second(n / 20 * 20)
			if sole {
				want = second(n)
			}
			if got, err := checkCount(t, r.store.Objects(), second(n)); got != want || err != nil {
				t.Errorf("sole %t, second %d: got %d, %v; want %d", sole, n, got, err, want)
			}
		}
		report := must(readerOf(t, r.store.Objects()).Verify(t.Context()))
		if report.Entries != 60 || report.Bases != 3 || report.Digests != 14 || len(report.Problems) > 0 {
			t.Errorf("got %+v; want 60 entries, and the digests of 8 segments, 4 points and 2 later bases", report)
		}
	}
}

func TestATimeOutsideTheArchiveNamesTheNearest(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.count(1, 20)
	r.apply(30, set("n", 30))
	r.beginTimeline()
	r.count(31, 40)
	for when, want := range map[When]string{
		{Time: second(-1)}:             "begins later; the nearest good time is 2023-11-14T22:13:20.000Z",
		{Time: second(25)}:             "has a gap there; the nearest good times are 2023-11-14T22:13:40.000Z and 2023-11-14T22:13:50.000Z",
		{Time: second(41)}:             "ends earlier; the nearest good time is 2023-11-14T22:14:00.000Z",
		{Before: clusterop.PointFlush}: "has no flush",
	} {
		_, _, err := stateAt(t.Context(), readerOf(t, r.store.Objects()), when)
		if !errors.Is(err, errNotRestorable) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", when, err, want)
		}
	}
	must(checkCount(t, r.store.Objects(), second(30)))
}

var adviceTime = regexp.MustCompile(`(?:is|are|and) (\d{4}-\S+Z)`)

// TestDamageNeverGivesAWrongState removes, cuts and changes each object in turn.
func TestDamageNeverGivesAWrongState(t *testing.T) {
	t.Parallel()
	for _, sole := range []bool{true, false} {
		r := newRecorder(t, sole, Keys{})
		r.count(1, 60)
		for name, content := range r.store.Objects() {
			if name == descriptorName {
				continue
			}
			flipped := bytes.Clone(content)
			flipped[len(flipped)/2] ^= 4
			for _, damaged := range [][]byte{nil, content[:len(content)-3], flipped} {
				objects := r.store.Objects()
				objects[name] = damaged
				if damaged == nil {
					delete(objects, name)
				}
				checkDamaged(t, objects, name)
			}
		}
	}
}

func checkDamaged(t *testing.T, objects map[string][]byte, name string) {
	problems := must(readerOf(t, objects).Verify(t.Context())).Problems
	if objects[name] != nil && !strings.Contains(fmt.Sprint(problems), name) {
		t.Errorf("%s is damaged, and verify finds %q", name, problems)
	}
	for _, n := range []int{5, 20, 25, 45, 60} {
		_, err := checkCount(t, objects, second(n))
		if err == nil {
			continue
		}
		advice := adviceTime.FindAllStringSubmatch(err.Error(), -1)
		if !errors.Is(err, errNotRestorable) || len(advice) == 0 || len(problems) == 0 && !strings.HasPrefix(name, pointsFolder) {
			t.Errorf("without %s: %v; verify finds %q", name, err, problems)
		}
		for _, match := range advice {
			if _, again := checkCount(t, objects, must(ParseWhen(match[1], time.Now())).Time); again != nil {
				t.Errorf("without %s: %v; but %v", name, err, again)
			}
		}
	}
}

func TestAnOlderBaseReplacesADamagedOne(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.count(1, 200)
	objects := r.store.Objects()
	for _, b := range must(r.archive.basesOf(t.Context(), 1))[1:] {
		objects[b.name()] = []byte("damaged")
	}
	must(checkCount(t, objects, second(195)))
}

func TestDigestsFindALogThatLacksAnEntry(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.apply(1, set("lost", 1))
	r.pending = nil
	r.count(2, 20)
	_, _, err := stateAt(t.Context(), readerOf(t, r.store.Objects()), When{})
	if err == nil || !strings.Contains(err.Error(), "the digest is") {
		t.Errorf("got %v, want a wrong digest", err)
	}
}

func TestPruningBreaksNoOfferedTimeWhereverItEnds(t *testing.T) {
	t.Parallel()
	r := newRecorder(t, true, Keys{})
	r.count(1, 20)
	r.apply(30, set("n", 30))
	r.beginTimeline()
	r.count(31, 100)
	must(0, r.store.Put(t.Context(), "log/0001/notes.txt", []byte("somebody's")))
	for requests, done := 0, false; !done; requests++ {
		store, left := memstore.New(r.store.Objects()), requests
		a := must(Open(t.Context(), store, Keys{}))
		store.SetFault(func(context.Context) error {
			left--
			if left < 0 {
				return errors.New("down")
			}
			return nil
		})
		done = errors.Join(a.Prune(t.Context(), Limits{Now: second(65)}), a.Prune(t.Context(), Limits{Now: second(65)})) == nil
		objects := store.Objects()
		status := must(readerOf(t, objects).Status(t.Context()))
		for _, span := range status.Spans {
			must(checkCount(t, objects, span.From))
			must(checkCount(t, objects, span.To))
		}
		must(checkCount(t, objects, second(65)))
		// In the end, there are 2 bases, 7 segments, 3 points, the configuration, the descriptor and the notes.
		if len(status.Problems) > 0 || done && (status.Spans[0].From != second(60) || len(objects) != 15) {
			t.Fatalf("after %d requests: %+v, with %q", requests, status, slices.Sorted(maps.Keys(objects)))
		}
	}
}

func TestPruningKeepsToASizeAndSparesTheNewestPoint(t *testing.T) {
	for limit, wantFrom := range map[int64]int{1 << 20: 0, 1: 200} {
		r := newRecorder(t, true, Keys{})
		r.count(1, 200)
		must(0, r.archive.Prune(t.Context(), Limits{MaxBytes: limit}))
		must(0, r.archive.Prune(t.Context(), Limits{MaxBytes: limit}))
		status := must(readerOf(t, r.store.Objects()).Status(t.Context()))
		if want := []Span{{second(wantFrom), second(200)}}; !slices.Equal(status.Spans, want) {
			t.Errorf("limit %d: got %v, want %v", limit, status.Spans, want)
		}
		must(checkCount(t, r.store.Objects(), second(wantFrom)))
	}
}

func TestOnlyTheRightKeyReadsRecords(t *testing.T) {
	//lint:ignore SA1019 archive keygen makes such keys
	right, wrong := must(age.GenerateX25519Identity()), must(age.GenerateX25519Identity())
	r := newRecorder(t, true, Keys{Recipients: []age.Recipient{right.Recipient()}})
	r.count(1, 40)
	objects := r.store.Objects()
	for name, content := range objects {
		if name != descriptorName && !strings.HasPrefix(name, pointsFolder) && !bytes.HasPrefix(content, []byte(ageMagic)) {
			t.Errorf("%s is not encrypted", name)
		}
	}
	for _, identities := range [][]age.Identity{nil, {wrong}} {
		if _, _, err := stateAt(t.Context(), readerOf(t, objects, identities...), When{}); !errors.Is(err, errKey) {
			t.Errorf("with %d wrong keys: got %v, want %v", len(identities), err, errKey)
		}
	}
	if values, _, err := stateAt(t.Context(), readerOf(t, objects, wrong, right), When{}); values["n"] != "40" {
		t.Errorf("got %v, %v; want the count 40", values, err)
	}
}

var flushAll = op.Flush{Slots: []uint16{0}, Databases: 1<<16 - 1}

func TestASuspendedGroupHasItsOldRecords(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.apply(1, set("n", 1), groupop.Suspend{Restore: 9})
	r.segment()
	must(checkCount(t, r.store.Objects(), second(1)))
}

func TestHistoryHasEachChange(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	key := []byte("k")
	r.apply(1, set("k", "old"))
	r.apply(3, set("k", "a"), set("other", 1), set("k", "b"))
	r.apply(4, op.Expire{Key: key, TTL: 2000})
	r.apply(8, groupop.Sweep{Limit: 9})
	r.apply(9, op.Element{Key: key, Name: []byte("rpush"), Args: bytes.Fields([]byte("x y"))})
	r.apply(10, flushAll)
	r.apply(11, groupop.Sweep{Limit: 9})
	r.apply(12, set("k", strings.Repeat("long", 1000)))
	r.segment()
	r.apply(20, set("k", "late"))
	r.beginTimeline()
	r.apply(21, op.Delete{Key: key})
	r.segment()
	var got []string
	err := readerOf(t, r.store.Objects()).History(t.Context(), key, When{Time: second(2)}, func(c Change) error {
		line := fmt.Sprint((c.Time-epoch)/1000, " ", c.Event)
		if c.Content != nil {
			line += fmt.Sprintf(" %.4s/%d", c.Content.Value, len(c.Content.Value)+len(c.Content.Elements))
		}
		got = append(got, line)
		return nil
	})
	want := "2 exists old/3, 3 set a/1, 3 set b/1, 4 ttl b/1, 6 expired, 9 set /2, 10 deleted, 12 set long/4000, 12 gap, 20 exists late/4, 21 deleted"
	if strings.Join(got, ", ") != want || err != nil {
		t.Errorf("got  %s, %v\nwant %s", strings.Join(got, ", "), err, want)
	}
}

func FuzzSegment(f *testing.F) {
	f.Add([]byte{1, 2, 3, 4, 1, 'a', 0, 9, 7})
	f.Fuzz(func(t *testing.T, content []byte) {
		s := Segment{Position: Position{Timeline: Timeline{1, 2}, Index: 9}, After: 3, Bytes: 100}
		_, _ = scanSegment(bufio.NewReader(bytes.NewReader(content)), s, func(e logEntry) error {
			if !s.continues(e.index - 1) {
				t.Errorf("entry %d is outside the segment", e.index)
			}
			return nil
		})
	})
}
