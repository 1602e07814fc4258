package archive

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/raftfsm"
)

func flushDB(db int) op.Flush { return op.Flush{Slots: []uint16{0}, Databases: 1 << db} }

// keysBefore returns the sorted keys before the flush of a scope, or the error.
func keysBefore(r *recorder, scope Scope, when When) string {
	reader := readerOf(r.t, r.store.Objects())
	reader.Scope = scope
	values, _, err := stateAt(r.t.Context(), reader, when)
	if err != nil {
		return err.Error()
	}
	return strings.Join(slices.Sorted(maps.Keys(values)), " ")
}

var beforeFlush = When{Before: clusterop.PointFlush}

func TestBeforeFlushHasEveryWriteUpToTheFlush(t *testing.T) {
	for _, c := range []struct{ release12, point bool }{{true, true}, {false, true}, {false, false}} {
		r := newRecorder(t, true, Keys{})
		r.release12 = c.release12
		r.apply(1, set("a", 1))
		if c.point {
			r.point(1, clusterop.PointFlush)
		}
		r.apply(1, set("b", 2))
		r.apply(2, set("c", 3), flushAll, set("d", 4))
		r.segment()
		if got := keysBefore(r, Scope{}, beforeFlush); got != "a b c" {
			t.Errorf("%+v: got %q, want a b c", c, got)
		}
	}
}

func TestBeforeFlushMeansTheLastThatRemovedKeysOfTheScope(t *testing.T) {
	for _, release12 := range []bool{false, true} {
		r := newRecorder(t, true, Keys{})
		r.release12 = release12
		flush := func(at, db int) {
			r.point(at, clusterop.PointFlush)
			r.apply(at, flushDB(db))
			r.segment()
		}
		r.apply(1, set("order:1", 1), set("@db1:page", 1))
		flush(10, 0)
		r.apply(15, set("session", 1))
		flush(20, 0)
		flush(30, 0)
		flush(40, 1)
		r.apply(50, set("order:2", 1))
		r.segment()
		for _, c := range []struct {
			scope Scope
			want  string
		}{
			{Scope{Databases: database.Only(0)}, "@db1:page session"},
			{Scope{Databases: database.Only(0), Prefix: []byte("order:")}, "@db1:page order:1"},
			{Scope{Databases: database.Only(1)}, "@db1:page"},
		} {
			if got := keysBefore(r, c.scope, beforeFlush); got != c.want {
				t.Errorf("release 1.2 %t, %+v: got %q, want %q", release12, c.scope, got, c.want)
			}
		}
		if got := keysBefore(r, Scope{Databases: database.Only(2)}, beforeFlush); !strings.Contains(got, "has no flush of database 2") {
			t.Errorf("release 1.2 %t, database 2: got %q", release12, got)
		}
	}
}

func TestBeforeFlushNamesTheChoicesIfItIsInDoubt(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.apply(1, set("a", 1), set("b", 1), set("@db1:c", 1))
	r.apply(10, flushAll, set("@db1:page", 1))
	r.apply(20, flushDB(1))
	r.segment()
	const want = "2023-11-14T22:13:40.000Z (database 1: 1 keys) or 2023-11-14T22:13:30.000Z (database 0: 2 keys, database 1: 1 keys)"
	if got := keysBefore(r, Scope{}, beforeFlush); !strings.HasSuffix(got, "different databases; give the time "+want) {
		t.Errorf("got %q", got)
	}
	if got := keysBefore(r, Scope{}, When{Time: second(10)}); got != "@db1:c a b" {
		t.Errorf("at the time of the first flush: got %q", got)
	}
	r.apply(30, set("new", 1), flushDB(0))
	r.apply(40, set("n", 1))
	r.beginTimeline()
	r.point(40, clusterop.PointPeriodic)
	if got := keysBefore(r, Scope{Databases: database.Only(0)}, beforeFlush); !strings.Contains(got, "a gap in the archive may hide a later flush") {
		t.Errorf("after a gap: got %q", got)
	}
}

func TestNotesOfOneFlushAreJoined(t *testing.T) {
	note := func(at int, group uint64, databases uint16, keyByKey bool, keys int64) flushNote {
		n := flushNote{Timeline: Timeline{Group: group}, time: second(at)}
		n.Flush = raftfsm.Flush{Index: uint64(at), Databases: databases, KeyByKey: keyByKey}
		if keys >= 0 {
			n.Keys = append(make([]int64, 0, 16), 0, keys)[:16]
		}
		parsed, ok := parseFlushNote(n.name(), 0)
		if !ok {
			t.Fatalf("%s is no name of a note", n.name())
		}
		return parsed
	}
	for name, c := range map[string]struct {
		notes []flushNote
		want  string
	}{
		"one master after the other": {[]flushNote{note(1, 1, 2, false, 3), note(9, 2, 2, false, 4)}, "database 1: 7 keys"},
		"too far apart":              {[]flushNote{note(1, 1, 2, false, 3), note(20, 2, 2, false, 4)}, "database 1: 3 keys; database 1: 4 keys"},
		"twice": {
			[]flushNote{note(1, 1, 2, false, 3), note(2, 2, 2, false, 0), note(3, 1, 2, false, 0), note(4, 2, 2, false, 5)},
			"database 1: 3 keys; database 1: 5 keys",
		},
		"nothing removed":  {[]flushNote{note(1, 1, 2, false, 0)}, ""},
		"two uploads":      {[]flushNote{note(1, 1, 2, false, -1), note(1, 1, 2, false, 3)}, "database 1: 3 keys"},
		"after a snapshot": {[]flushNote{note(1, 1, 2, false, -1), note(1, 2, 2, false, 3)}, "database 1"},
		"a no-flush rule":  {[]flushNote{note(1, 1, 0xffff, true, 3), note(2, 1, 0xfffe, false, 3)}, "database 1: up to 3 keys"},
	} {
		var got []string
		for _, f := range joinFlushes(c.notes, []PointName{{Time: epoch}}) {
			got = append(got, f.String())
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheStateBeforeAFlushOutlastsTheSizeLimitForADay(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.count(1, 60)
	r.apply(61, flushAll)
	r.count(62, 200)
	prune := func(age time.Duration) {
		for range 2 {
			must(0, r.archive.Prune(t.Context(), Limits{Now: second(61) + age.Milliseconds(), Keep: 7 * day, MaxBytes: 1}))
		}
	}
	prune(30 * day) // by one clock
	for at := 260; at < 61+int(day.Seconds()); at += 60 {
		r.point(at, clusterop.PointPeriodic)
	}
	prune(day)
	status := must(readerOf(t, r.store.Objects()).Status(t.Context()))
	if got := keysBefore(r, Scope{}, beforeFlush); got != "n" || status.Spans[0].From != second(60) {
		t.Errorf("after a day: got %q and %v, want n, and nothing before second 60", got, status.Spans)
	}
	prune(day + time.Second)
	if got := keysBefore(r, Scope{}, beforeFlush); !strings.Contains(got, "has no flush") {
		t.Errorf("later: got %q", got)
	}
	if notes := must(r.archive.flushNotes(t.Context(), second(999))); len(notes) > 0 {
		t.Errorf("%v is left", notes)
	}
}

func FuzzFlushNote(f *testing.F) {
	f.Add("flushes/1700000000000-0001-1700000000000-7-ffff-false-3_0_1")
	f.Fuzz(func(t *testing.T, name string) {
		n, ok := parseFlushNote(name, 0)
		if !ok {
			return
		}
		for _, flush := range joinFlushes([]flushNote{n}, []PointName{{}}) {
			if flush.Time != n.time {
				t.Errorf("%s has the time %d", name, flush.Time)
			}
		}
	})
}
