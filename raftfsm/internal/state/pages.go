package state

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
)

// pageOps serves the commands on large collections, which read and store several pages. Its methods do what Peek and Store do, but leave
// out what cannot concern a page. See docs/decisions/0099-pages.md.
type pageOps struct {
	core
	state  *State
	places []lru.Place // kept for its memory
}

// PageBytes needs a switch, because sessions store the results of the log.
func (p *pageOps) PageBytes(slot uint16, id uint64) int64 {
	if !p.records.Settings().Tenants {
		return 0
	}
	return p.records.Partitions().PageBytes(slot, id)
}

func (p *pageOps) ReadPage(slot uint16, key []byte) []byte { return p.records.Cache().Value(slot, key) }

func (p *pageOps) AppendPages(pages [][]byte, slot uint16, keys [][]byte) [][]byte {
	return p.records.Cache().AppendValues(pages, slot, keys)
}

func (p *pageOps) WarmPages(slot uint16, keys [][]byte) {
	p.places = reuse.Empty(p.places)
	for _, key := range keys {
		p.places = append(p.places, lru.Place{Slot: slot, Key: key})
	}
	p.records.Cache().Warm(p.places)
}

// ReadRoot copies a small root, because storing a page may move it. Lookup would keep each copy until the end of a series.
func (p *pageOps) ReadRoot(slot uint16, key []byte, buffer *[]byte) (rec op.Record, found bool) {
	it, found := p.records.Cache().Seek(slot, key)
	if !found || p.records.Absent(key, &it, p.records.Now()) {
		return op.Record{}, false
	}
	if valuebuf.Moves(it.Value) > 0 {
		*buffer = reuse.Replace(*buffer, it.Value)
		it.Value = slices.Clip(*buffer)
	}
	return records.Record(it), true
}

func (p *pageOps) StorePage(slot uint16, key, page []byte) {
	old := lru.Ref{Slot: slot, Key: key}
	old.Item, _ = p.records.Cache().Seek(slot, key)
	plain := old.Protected && old.Deadline == 0 && old.Used == p.records.Partitions().LFU(key) && max(len(old.Value), len(page)) <= lru.Lasting
	if plain && p.admission.TakesAtOnce(int64(len(page)-len(old.Value))) {
		records.ReplacePage(p.records, &old, page)
		p.evictor.Evict()
		return
	}
	_, _, _ = p.state.Store(key, op.Record{Value: page, Protected: true}) // the caller has asked for room
}

func (p *pageOps) SkipRoot(slot uint16, key []byte, deadline int64) {
	records.SkipRoot(p.records, slot, key, deadline)
}
