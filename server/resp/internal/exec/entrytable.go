package exec

import "github.com/ringraft/ringraft/internal/sys/reuse"

const (
	// blockEntries is how many entries share an allocation.
	blockEntries = 32
	// keptEntries is how many entries a table may have had, and still serve the next transaction.
	keptEntries = 2 * sharedKeys
)

// entryTable has the keys of a transaction. Its memory is used again, so nothing may point to an entry after the commit.
type entryTable struct {
	byKey   map[string]*entry
	entries []*entry // in the order of their first use

	blocks []*[blockEntries]entry
	free   []*entry // of the blocks, see recycle
}

// add returns the empty entry of a new key.
func (t *entryTable) add(key []byte) *entry {
	e := t.unusedEntry()
	e.key = key
	t.byKey[string(key)] = e
	t.entries = append(t.entries, e)
	return e
}

func (t *entryTable) unusedEntry() *entry {
	if last := len(t.free) - 1; last >= 0 {
		e := t.free[last]
		t.free = t.free[:last]
		return e
	}
	used := len(t.entries)
	if used == len(t.blocks)*blockEntries {
		t.blocks = append(t.blocks, new([blockEntries]entry))
	}
	return &t.blocks[used/blockEntries][used%blockEntries]
}

// recycle frees an entry. The caller must remove it from entries.
func (t *entryTable) recycle(e *entry) {
	delete(t.byKey, string(e.key))
	*e = entry{}
	t.free = append(t.free, e)
}

// borrowTable returns an empty table for about so many keys.
func (x *Executor) borrowTable(keys int) *entryTable {
	if keys <= keptEntries {
		table, found := x.tables.Get().(*entryTable)
		if found {
			return table
		}
	}
	return &entryTable{byKey: make(map[string]*entry, keys)}
}

// returnTable ends the use of a transaction.
func (x *Executor) returnTable(t *Tx) {
	table := t.entryTable
	t.entryTable = nil
	if len(table.entries) > keptEntries || table.free != nil {
		return
	}
	for _, e := range table.entries {
		delete(table.byKey, string(e.key)) // clear would take as long as for the map's largest use
		*e = entry{}
	}
	table.entries = reuse.Empty(table.entries)
	if len(table.byKey) == 0 {
		x.tables.Put(table)
	}
}
