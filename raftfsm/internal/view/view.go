package view

import (
	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/limits"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
)

// Source is the state that views read.
type Source struct {
	records *records.Table
	txns    *txns.Table
	meter   *limits.Meter
}

// NewSource returns the source with these parts of a state.
func NewSource(r *records.Table, t *txns.Table, m *limits.Meter) Source { return Source{r, t, m} }

// View implements op.View. The zero value is closed. It keeps its memory from one read to the next.
type View struct {
	source  *Source
	records *records.Table // that of source
	now     int64
	hint    func(key []byte) // nil: its reads are no use
	// counted says that lookups are hits and misses. Those for writes, those that read no value, and those that are no use, are not.
	counted bool
	hits    hitCounts
	reader  op.Reserver // may be nil

	decoding  decoding
	workspace op.Workspace
	loans     reuse.Loans // see lend
}

var _ op.GroupView = (*View)(nil)

// Reading has the circumstances of a read.
type Reading struct {
	// Clock is in ms since the Unix epoch. A record has expired if its deadline is before that, or before group time.
	Clock int64
	// Hint is called with a key at the first use since its record last moved. With nil, the read is no use. Hint runs under the read
	// lock: it must not block, must not call the state machine, and must not keep key.
	Hint func(key []byte)
	// Reader is asked for memory before long values are copied or decoded, under the read lock. It may be nil.
	Reader op.Reserver
}

// Open begins a read. counted says that its lookups are hits and misses, if they are uses.
func (v *View) Open(s *Source, r Reading, counted bool) {
	v.source = s
	v.records = s.records
	v.now = max(s.records.Now(), r.Clock)
	v.hint = r.Hint
	v.reader = r.Reader
	v.counted = counted && r.Hint != nil
	v.decoding.begin()
}

// Close ends one read, or several that followed each other.
func (v *View) Close() {
	v.source = nil
	v.records = nil
	v.hint = nil
	v.reader = nil
	v.hits.flush()
	v.decoding.end()
	v.workspace.Release()
	if reuse.Poisoning {
		v.loans.Recall()
	}
}

// Answer opens the view, and runs a read. It appends the short values to memory. It leaves long compressed ones to the caller,
// unless postponed is nil. The error is that of a damaged value.
func (v *View) Answer(s *Source, o op.Read, r Reading, memory *valuebuf.Buffer, postponed *Postponed) (res op.Result, damage error) {
	if !txnop.IsUse(o) {
		r.Hint = nil
	}
	v.Open(s, r, readsValues(o))
	v.decoding.postpones = postponed != nil && passesValuesOn(o)
	res = o.Read(v)
	damage = v.decoding.damage
	if damage == nil && v.decoding.postpones {
		*postponed = v.decoding.postponed
	}
	memory.OwnAll(&res) // a value may lie in the workspace, which the next reader overwrites
	return res, damage
}

func readsValues(o op.Read) bool {
	code := o.Code()
	return code == op.CodeGet || code == op.CodeGetRange || code == op.CodeMGet || code == op.CodeElements
}

// Damage returns the error of a compressed value that has failed to decode since Open.
func (v *View) Damage() error { return v.decoding.damage }

// lend returns bytes of the cache for a reader. With the build tag poison, Close overwrites them, as the next entry might.
func (v *View) lend(b []byte) []byte {
	if reuse.Poisoning && valuebuf.Moves(b) > 0 {
		return v.loans.Lend(b)
	}
	return b
}

func (v *View) Now() int64                             { return v.now }
func (v *View) SlotHash() op.Hash                      { return v.records.Hash() }
func (v *View) Clock() op.GroupClock                   { return v.records.Clock().Stored().GroupClock }
func (v *View) LastVersion(slot uint16) uint64         { return v.records.Versions()[slot] }
func (v *View) HasLease(key []byte) bool               { return v.records.Leases().Has(key) }
func (v *View) FieldIndex() *fieldindex.Index          { return v.records.FieldIndex() }
func (v *View) Workspace() *op.Workspace               { return &v.workspace }
func (v *View) Cost(key, value int) int64              { return lru.Cost(key, value) }
func (v *View) Reserve(bytes int) bool                 { return v.reader == nil || v.reader.Reserve(bytes) }
func (v *View) Occupancy() (int64, bool)               { return v.source.meter.Occupancy() }
func (v *View) Decision(id []byte) (op.Decision, bool) { return v.source.txns.Known(id) }

// Switches leaves out the switches that concern only writes. A read changes no replica, so it need not wait for those that are true here.
func (v *View) Switches() compat.Switches {
	settings := v.records.Settings()
	return compat.Switches{Corrected: true, LikeRedis: true, SafeDefaults: true, Routine: settings.Routine, Compact: settings.Compact}
}

func (v *View) Lookup(key []byte) (op.Record, bool) {
	head, found := v.Peek(key)
	return v.Load(head), found
}

func (v *View) Peek(key []byte) (op.Record, bool) {
	var search lru.Search
	v.records.BeginSearch(&search, v.records.Hash().SlotOf(key), key)
	return v.found(&search, key)
}

// found returns the stored record that search has found for key, unless it is expired or flushed.
func (v *View) found(search *lru.Search, key []byte) (op.Record, bool) {
	it, stored := search.Item()
	found := stored && !v.records.Absent(key, &it, v.now)
	partition := v.records.Partitions().Of(key)
	if v.records.Sampling().WantsRead(partition, search.KeyHash()) {
		v.sampleRead(search.KeyHash(), key, &it, found)
	}
	if v.counted && op.KindOf(key) == op.ValueKind {
		v.hits.note(v.records.Partitions().At(partition).Traffic, found)
	}
	if !found {
		return op.Record{}, false
	}
	hinted := v.hint != nil && search.NoteRead()
	if hinted {
		v.hint(key)
	}
	it.Value = v.lend(it.Value)
	return records.Record(it), true
}

// sampleRead reports a lookup of a key that the sampler wants.
func (v *View) sampleRead(hash uint64, key []byte, it *lru.Item, found bool) {
	if op.KindOf(key) != op.ValueKind || v.hint == nil {
		return
	}
	e := forecast.Event{Kind: forecast.Read, Hash: hash, Time: v.now, Found: found}
	if !v.counted {
		e.Kind = forecast.Use
	}
	v.records.Sampling().Add(e, key, it)
}

// searchedBytes is how much of a page a reader asks the processor for. A search jumps from pair to pair, and would wait at each.
const searchedBytes = 1 << 10

func (v *View) ReadPage(slot uint16, key []byte) []byte {
	page := v.records.Cache().Value(slot, key)
	prefetch.Slice(page[:min(len(page), searchedBytes)])
	return v.lend(page)
}

// PageBytes returns the logical bytes of a collection's pages, see op.Stat.
func (v *View) PageBytes(slot uint16, id uint64) int64 {
	return v.records.Partitions().PageBytes(slot, id)
}

func (v *View) Events(o op.Follow) op.Events {
	all := v.records.Observers().Feed()
	asked := all.Of(o)
	e := asked.Events(o)
	if asked == all { // elsewhere, a flush is no news
		e.Change = v.records.Owned().Split
		e.Flush, e.Flushed = v.records.Flushes().Last()
	}
	return e
}
