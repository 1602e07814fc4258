package archive

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

func TestAShiftedHashKeepsItsPagesAndWallTimes(t *testing.T) {
	const now, by = 1 << 40, -1 << 35
	apply := func(f *raftfsm.FSM, time int64, o op.Write) {
		if err := o.Check(op.Limits{MaxValue: op.DefaultMaxValue}); err != nil {
			t.Fatal(err)
		}
		var entry op.EntryBuilder
		entry.Add(op.AppendCommand(nil, op.Command{Op: o}))
		f.Apply(&raft.Log{Index: f.Applied() + 1, Data: entry.Build(time, nil)})
	}
	key := []byte("h")
	source, target := raftfsm.New(raftfsm.Config{}), raftfsm.New(raftfsm.Config{})
	for i := range 1000 {
		apply(source, now, op.Element{Key: key, Name: []byte("hset"), Args: bytes.Fields(fmt.Append(nil, i, i))})
		apply(source, now, op.Element{Key: key, Name: []byte("hexpire"), Args: bytes.Fields(fmt.Append(nil, i+1, " fields 1 ", i))})
	}
	var file bytes.Buffer
	must(0, writeSnapshot(source, &file))
	apply(target, now+by, groupop.SetClock{WallOffset: -by})
	_, err := raftfsm.Read(&file, backup.Shifted(op.XXHash, by, func(slot uint16, records []op.Adopted) error {
		apply(target, now+by, groupop.Adopt{OnSlot: slot, Records: records})
		return nil
	}))
	ends := op.Elements{Key: key, Name: []byte("hash|ends")}
	got, _ := target.Reads().ReadInto(nil, ends, 0, nil)
	want, _ := source.Reads().ReadInto(nil, ends, 0, nil)
	if err != nil || got.TTL != 1000 || !bytes.Equal(got.Detail, want.Detail) {
		t.Errorf("got %v, the next end in %d ms, and %.80q; want %.80q", err, got.TTL, got.Detail, want.Detail)
	}
}

func TestAPointThatIsAheadOfAGroupFindsItsBase(t *testing.T) {
	r := newRecorder(t, false, Keys{})
	r.count(1, 10)
	r.point(3600, clusterop.PointPeriodic)
	r.count(11, 30)
	values, _, err := stateAt(t.Context(), readerOf(t, r.store.Objects()), When{Time: second(3600)})
	if err != nil || values["n"] != "10" {
		t.Errorf("got %v, %v; want the count 10", values, err)
	}
}

func TestARaisedLogOffsetPrunesNothingEarly(t *testing.T) {
	r := newRecorder(t, false, Keys{})
	r.count(1, 60)
	must(0, r.archive.PutOffsets(t.Context(), second(3670), Offsets{Log: 3_600_000}))
	r.point(3670, clusterop.PointPeriodic)
	for _, horizon := range []int64{second(20), second(70)} {
		must(0, r.archive.Prune(t.Context(), Limits{Now: horizon}))
		spans := must(readerOf(t, r.store.Objects()).Status(t.Context())).Spans
		if spans[0].From != horizon {
			t.Errorf("got %v, want all from %d on", spans, horizon)
		}
	}
}

const month = 30 * 24 * 3600 // seconds

func TestATimeWithoutPointsDoesNotAgeTheArchive(t *testing.T) {
	r := newRecorder(t, false, Keys{})
	r.count(1, 100)
	wantOldest := func(now, want int) {
		t.Helper()
		must(0, r.archive.Prune(t.Context(), Limits{Now: second(now), Keep: 5 * time.Minute}))
		if got := must(r.archive.oldestPoint(t.Context())).Time; got != second(want) {
			t.Errorf("at second %d, the archive begins at second %d, want %d", now, (got-epoch)/1000, want)
		}
	}
	wantOldest(month, 0)
	r.count(month, month+100)
	wantOldest(month+100, 0)
	r.count(month+101, month+200)
	wantOldest(month+200, 60)
	r.count(month+201, month+400)
	wantOldest(month+400, month+100)
}

func TestTimesBeforeAWrongClockKeepTheirMeaning(t *testing.T) {
	// Twice, the node starts a month ahead, and its clock is set right after the first point.
	all := eras{{}, {second(month + 90), Offsets{Wall: -month * 1000}}, {second(2*month + 150), Offsets{Wall: -2 * month * 1000}}}
	var points []PointName
	for _, at := range []int{0, 30, month + 60, month + 90, 2*month + 120, 2*month + 150} {
		points = append(points, PointName{Time: second(at)})
	}
	c := newCalendar(all, points)
	for i, p := range points {
		for _, later := range []int64{0, 10_000} {
			log, wall := p.Time+later, second(30*i)+later
			if c.wallTime(log) != wall || wall-c.offsetOf(wall) != log {
				t.Errorf("%d is shown as %d, want %d, which means %d", log, c.wallTime(log), wall, wall-c.offsetOf(wall))
			}
		}
	}
}
