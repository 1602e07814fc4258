package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/raftfsm"
)

// This file lists the flushes of an archive. For each flush in a group's log, the uploader stores a note before the segment. So an
// archived flush has its note, whatever has restarted. A note is only a name, and needs no key. A flush of the cluster is the notes
// that belong together. Release 1.2 wrote only a point for it.

// Times in ms.
const (
	// flushDelay is how long a flush may take from its point to its entry.
	flushDelay = 5000
	// flushGap is how long a flush may take from one group to the next. A cluster client asks one master after the other.
	flushGap = 10_000
	// noteSkew is how much the times of a point and an entry may be out of order.
	noteSkew = 1000
)

// notesAtOnce is how many notes are stored at the same time.
const notesAtOnce = 64

const (
	highCounts = "db%d_%s" // the counts of a flush of a high database
	uncounted  = "uncounted"
)

// flushNote is a flush in the log of one group.
type flushNote struct {
	Timeline
	raftfsm.Flush
	time int64
}

// name ends with the number of keys in each database, up to the last that has some.
func (n flushNote) name() string {
	counts := uncounted
	if n.Keys != nil {
		used := len(n.Keys)
		for used > 1 && n.Keys[used-1] == 0 {
			used--
		}
		counts = strings.ReplaceAll(strings.Trim(fmt.Sprint(n.Keys[:used]), "[]"), " ", "_")
	}
	if n.HighDatabase != 0 {
		counts = fmt.Sprintf(highCounts, n.HighDatabase, counts)
	}
	return fmt.Sprintf(flushPattern, n.time, n.Group, n.Began, n.Index, n.Databases, n.KeyByKey, counts)
}

func parseFlushNote(name string, _ int64) (n flushNote, ok bool) {
	var counts string
	_, err := fmt.Sscanf(name, flushPattern, &n.time, &n.Group, &n.Began, &n.Index, &n.Databases, &n.KeyByKey, &counts)
	if err == nil && n.Databases == 0 {
		_, err = fmt.Sscanf(counts, highCounts, &n.HighDatabase, &counts)
	}
	if counts != uncounted {
		n.Keys = make([]int64, database.LowCount)
		for db, count := range strings.SplitN(counts, "_", database.LowCount) {
			n.Keys[db], _ = strconv.ParseInt(count, 10, 64) // then the name differs
		}
	}
	return n, err == nil && n.Index > 0 && n.name() == name
}

func (a *Archive) putFlushNotes(ctx context.Context, notes []flushNote) error {
	puts, ctx := errgroup.WithContext(ctx)
	puts.SetLimit(notesAtOnce)
	for _, n := range notes {
		puts.Go(func() error { return a.store.Put(ctx, n.name(), nil) })
	}
	return puts.Wait()
}

// FlushesIn returns the flushes of an entry, without their numbers of keys.
func FlushesIn(index uint64, command []byte) (flushes []raftfsm.Flush) {
	eachCommand(command, func(c op.Command) bool {
		if f, ok := flushOf(c.Op); ok {
			f.Index = index
			flushes = append(flushes, f)
		}
		return true
	})
	return flushes
}

// flusher is an operation that flushes databases.
type flusher interface {
	Flushed() (databases uint16, keyByKey bool)
	FlushedHigh() int
}

var _, _ flusher = op.Flush{}, op.NoteFlush{}

func flushOf(o op.Op) (f raftfsm.Flush, ok bool) {
	flush, ok := o.(flusher)
	if ok {
		f.Databases, f.KeyByKey = flush.Flushed()
		f.HighDatabase = flush.FlushedHigh()
	}
	return f, ok
}

func databasesOf(f raftfsm.Flush) database.Set {
	return database.Set{Low: f.Databases, High: f.HighDatabase}
}

// eachCommand ends at a damaged one, which a replay reports. It returns the head of the entry.
func eachCommand(command []byte, visit func(op.Command) (more bool)) op.Entry {
	entry, err := opcodec.DecodeEntry(command)
	for err == nil && entry.Len() > 0 {
		c, err := entry.Next()
		if err != nil || !visit(c) {
			break
		}
	}
	return entry
}

// Flush is a FLUSHDB or a FLUSHALL.
type Flush struct {
	Time      int64        // log time, but wall time in a [Status] and an [Instant]
	Databases database.Set // empty if they are not known
	// Keys is as in raftfsm.Flush, see [Flush.KeysOf]. It is nil if the numbers are not known.
	Keys []int64
	// KeyByKey says that the flush may have left some of them, because of a rule or its user's rights.
	KeyByKey bool

	notes    []flushNote // none if only its point is known
	previous *Flush      // of any database, or nil
}

// Emptied returns the databases that may have lost keys.
func (f *Flush) Emptied() (databases []int) {
	if f.Keys == nil {
		for db := range database.Count {
			if f.Databases.IsEmpty() || f.Databases.Has(db) {
				databases = append(databases, db)
			}
		}
	}
	for i, keys := range f.Keys {
		if keys > 0 {
			databases = append(databases, f.Databases.High+i)
		}
	}
	return databases
}

// KeysOf returns how many keys an emptied database had. Keys must not be nil.
func (f *Flush) KeysOf(db int) int64 { return f.Keys[db-f.Databases.High] }

// String returns the databases and their numbers of keys.
func (f *Flush) String() string {
	switch {
	case f.Databases.IsEmpty():
		return "database and keys are not known"
	case f.Keys == nil && f.Databases == database.All():
		return "all databases"
	}
	var parts []string
	for _, db := range f.Emptied() {
		switch {
		case f.Keys == nil:
			parts = append(parts, fmt.Sprint("database ", db))
		case f.KeyByKey:
			parts = append(parts, fmt.Sprintf("database %d: up to %d keys", db, f.KeysOf(db)))
		default:
			parts = append(parts, fmt.Sprintf("database %d: %d keys", db, f.KeysOf(db)))
		}
	}
	return strings.Join(parts, ", ")
}

// includes reports whether a note is a further part of the flush. One that goes key by key may still empty some databases at once.
func (f *Flush) includes(n flushNote) bool {
	repeats := func(other flushNote) bool { return other.Group == n.Group && other.KeyByKey == n.KeyByKey }
	switch {
	case n.time-f.notes[len(f.notes)-1].time > flushGap || slices.ContainsFunc(f.notes, repeats):
		return false
	case f.KeyByKey && !n.KeyByKey:
		return n.HighDatabase == 0 && n.Databases != f.Databases.Low && n.Databases&^f.Databases.Low == 0
	}
	return databasesOf(n.Flush) == f.Databases && n.KeyByKey == f.KeyByKey
}

func (f *Flush) add(n flushNote) {
	f.notes = append(f.notes, n)
	if n.KeyByKey != f.KeyByKey { // its keys are counted already
		return
	}
	if n.Keys == nil {
		f.Keys = nil
	}
	for db := range f.Keys {
		f.Keys[db] += n.Keys[db]
	}
}

func (a *Archive) flushNotes(ctx context.Context, before int64) ([]flushNote, error) {
	notes := list(a.store.List(ctx, flushesFolder, ""), parseFlushNote)
	return collectWhile(notes, func(n flushNote) bool { return n.time < before })
}

// withoutRepeats sorts notes, and drops those that a second leader has stored again. Counts come before none.
func withoutRepeats(notes []flushNote) []flushNote {
	byEntry := func(a, b flushNote) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index),
			cmp.Compare(b.Databases, a.Databases), cmp.Compare(a.HighDatabase, b.HighDatabase))
	}
	slices.SortFunc(notes, func(a, b flushNote) int { return cmp.Or(byEntry(a, b), slices.Compare(b.Keys, a.Keys)) })
	return slices.CompactFunc(notes, func(a, b flushNote) bool { return byEntry(a, b) == 0 })
}

// joinFlushes returns the flushes from the first point on that may have removed keys, the oldest first.
func joinFlushes(notes []flushNote, points []PointName) (flushes []*Flush) {
	notes = withoutRepeats(notes)
	open := 0 // earlier flushes get no more notes
	for _, n := range notes {
		for open < len(flushes) && n.time-flushes[open].notes[len(flushes[open].notes)-1].time > flushGap {
			open++
		}
		i := slices.IndexFunc(flushes[open:], func(f *Flush) bool { return f.includes(n) })
		if i < 0 {
			i = len(flushes) - open
			flushes = append(flushes, &Flush{Time: n.time, Databases: databasesOf(n.Flush), KeyByKey: n.KeyByKey, Keys: make([]int64, database.LowCount)})
		}
		flushes[open+i].add(n)
	}
	for _, p := range points {
		if p.Reason == clusterop.PointFlush && !hasNote(notes, p) {
			flushes = append(flushes, &Flush{Time: p.Time})
		}
	}
	slices.SortStableFunc(flushes, func(a, b *Flush) int { return cmp.Compare(a.Time, b.Time) })
	for i := 1; i < len(flushes); i++ {
		flushes[i].previous = flushes[i-1]
	}
	return slices.DeleteFunc(flushes, func(f *Flush) bool { return len(f.Emptied()) == 0 || f.Time < points[0].Time-noteSkew })
}

func hasNote(notes []flushNote, p PointName) bool {
	i, _ := slices.BinarySearchFunc(notes, p.Time-noteSkew, func(n flushNote, time int64) int { return cmp.Compare(n.time, time) })
	return i < len(notes) && notes[i].time <= p.Time+flushDelay
}
