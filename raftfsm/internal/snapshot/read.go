package snapshot

import (
	"cmp"
	"io"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// Contents is what a snapshot has.
type Contents struct {
	Applied uint64 // the last index of its log that it shows
	Time    int64  // of the group
	Records uint64
	Bytes   int64   // logical
	Slots   []int64 // the part of Bytes of each slot
	// LastVersion is the highest that any slot has issued, also to records that are gone.
	LastVersion uint64

	Settings op.GroupSettings
	Hash     op.Hash
}

// Read reads a snapshot to its end, and checks all of it. It calls visit with the records of each slot, in the order of their
// versions. Their memory is valid until visit returns. visit may be nil. Flushed records are left out, and so are dictionaries: each
// record has its plain value, and names the dictionary of its stored one.
func Read(source io.Reader, visit func(slot uint16, records []op.Adopted) error) (Contents, error) {
	r := restorer{frames: snapfile.NewReader(source)}
	if err := r.head(); err != nil {
		return Contents{}, err
	}
	contents := Contents{Applied: r.header.Applied, Time: r.header.Time, Slots: make([]int64, op.Slots), Settings: *r.records.Settings(), Hash: r.frames.Hash}
	var stored []lru.Ref
	var records []op.Adopted
	var filter flushmark.Filter
	var plain []byte
	slots := func(encoded []byte) error {
		stored, records = reuse.Empty(stored), reuse.Empty(records)
		b, err := r.count.AddBlock(encoded, func(b *snapfile.Block) bool {
			stored = append(stored, lru.Ref{Slot: b.Slot, Key: b.Key, Item: b.Item})
			r.loader().Note(b.Slot, b.Key, &b.Item)
			return true
		})
		if err == nil {
			stored, err = filter.Apply(stored)
		}
		if err != nil || r.records.Owned().Gone.Has(b.Slot) { // another group has them, too
			return err
		}
		contents.LastVersion = max(contents.LastVersion, b.Version)
		stored = slices.DeleteFunc(stored, func(rec lru.Ref) bool { return groupop.IsDictionary(rec.Key) })
		contents.Records += uint64(len(stored))
		for _, rec := range stored {
			contents.Slots[b.Slot] += lru.Cost(len(rec.Key), len(rec.Value))
		}
		contents.Bytes += contents.Slots[b.Slot]
		if visit == nil {
			return nil
		}
		plain = reuse.Empty(plain)
		for _, rec := range stored {
			var adopted op.Adopted
			adopted, plain, err = r.records.Dictionaries().Adopt(plain, rec)
			if err != nil {
				return err
			}
			records = append(records, adopted)
		}
		slices.SortFunc(records, func(a, b op.Adopted) int { return cmp.Compare(a.Version, b.Version) })
		return visit(b.Slot, records)
	}
	if err := r.blocks(r.header.Slots, snapfile.BlockHead+uint64(r.header.Bytes), slots); err != nil {
		return Contents{}, err
	}
	contents.Time -= r.state.Clock().LogOffset
	return contents, cmp.Or(r.finish(), r.frames.End())
}

// TimeOf returns the log time of a snapshot, in ms since the Unix epoch. It reads only the beginning.
func TimeOf(source io.Reader) (int64, error) {
	r := restorer{frames: snapfile.NewReader(source)}
	err := r.head()
	return r.header.Time, err
}
