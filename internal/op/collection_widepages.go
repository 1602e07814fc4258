package op

import (
	"bytes"
	"slices"
)

// SplitWidePages prepares all records of a slot for groupop.Refill. An inner page with several very long members does not fit into a message,
// so its collection gets new inner pages. These come last, with new versions. The records must be in the order of their versions, and
// their slice is reused.
func SplitWidePages(slot uint16, records []Adopted) []Adopted {
	wide := collectionsWithWidePages(records)
	if len(wide) == 0 {
		return records
	}
	stored := map[string]Record{}
	for _, r := range records {
		if KindOf(r.Key) == PageKind && wide[PageOwner(r.Key)] {
			stored[string(r.Key)] = r.Record
		}
	}
	lookup := func(key []byte) (Record, bool) {
		page, found := stored[string(key)]
		return page, found
	}
	removed := map[string]bool{}
	for i := range len(records) {
		id, paged := records[i].pagedID()
		if !paged || !wide[id] {
			continue
		}
		changed := &pages{lookup: lookup, slot: slot}
		records[i].Value = rebuildInnerPages(records[i].Value, changed)
		for _, draft := range changed.drafts {
			key := bytes.Clone(changed.key(draft.number))
			if draft.page == nil {
				removed[string(key)] = true
				continue
			}
			version := records[len(records)-1].Version + 1
			records = append(records, Adopted{Key: key, Record: Record{Value: draft.page, Version: version, Protected: true}})
		}
	}
	return slices.DeleteFunc(records, func(r Adopted) bool { return removed[string(r.Key)] })
}

// collectionsWithWidePages returns the ids of the collections with a page that is too large for a message.
func collectionsWithWidePages(records []Adopted) map[uint64]bool {
	ids := map[uint64]bool{}
	for i := range records {
		r := &records[i]
		if len(r.Value) <= MaxPayload {
			continue
		}
		if id, paged := r.pagedID(); paged {
			ids[id] = true
		} else if KindOf(r.Key) == PageKind {
			ids[PageOwner(r.Key)] = true
		}
	}
	return ids
}

// pagedID is [PagedID] for any record. A ghost has the root of a deleted collection.
func (r *Adopted) pagedID() (id uint64, paged bool) {
	if !r.Tree && KindOf(r.Key) != GhostKind {
		return 0, false
	}
	return PagedID(r.Value)
}

// rebuildInnerPages returns the new root of a collection. The changes of its other pages are the drafts of p.
func rebuildInnerPages(root []byte, p *pages) []byte {
	old := Record{Value: root, Tree: true}
	t, ok := openTree(old, p)
	if !ok {
		return root
	}
	t.RebuildInnerPages()
	next := Record{Value: t.encode(), Tree: true}
	if old.EndsWithFields() {
		label := old.label()
		next = next.withDeadlines(label[labelOwn], label[labelLastField])
	}
	return next.Value
}
