package exec

import (
	"slices"

	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/op"
)

// This file has what a transaction needs for values that fit into no message. Only the node's memory limits them: each raises the limits
// of the transaction by its own size. A long string counts as no change at all, since it goes to its group before the commit (drafts.go).
// See docs/decisions/0102-paged-strings.md.

// maxAllowance bounds a transaction at a node that does not count memory, in bytes.
const maxAllowance = 4 * op.MaxStagedBytes

// longClaim describes a commit whose quotas must be checked before any replica evicts for its parts. For other commits it is empty.
func (p *proposal) longClaim() (c claim.Claim) {
	if p.tx.shared || !p.writesLong() || p.overdraft() == op.FullOverdraft {
		return c
	}
	c.Overdraft = p.overdraft() == op.SmallOverdraft
	for _, e := range p.tx.entries {
		if e.written {
			c.Add(e.key, e.growth())
		}
	}
	return c
}

func (p *proposal) writesLong() bool {
	return p.tx.memory.changesLong() || slices.ContainsFunc(p.tx.entries, func(e *entry) bool { return e.written && e.isLongString() })
}

// growth returns by how much the commit lets the key grow at least.
func (e *entry) growth() claim.Write {
	switch {
	case !e.present:
		return claim.Write{Frees: true}
	case e.Tree:
		return e.collectionGrowth()
	}
	w := claim.Write{Frees: e.valued}
	base := max(e.storedLength(), e.root.Length())
	if e.valued {
		w.Bytes = claim.DenseBytes(e.Value)
		base = len(e.Value)
	}
	for number, chunk := range e.chunks {
		if int(number)*chunkSize >= base {
			w.Bytes += claim.DenseBytes(chunk.bytes)
		}
	}
	return w
}

func (e *entry) collectionGrowth() claim.Write {
	w := claim.Write{Bytes: int64(len(e.Value)), Frees: e.replaces}
	replaced := len(e.stored.Value)
	for number, p := range e.pages {
		stored, known := e.storedPages[number]
		w.Bytes += int64(len(p.bytes))
		w.Frees = w.Frees || !known && p.bytes == nil
		replaced += len(stored)
	}
	if !w.Frees {
		w.Bytes -= int64(replaced)
	}
	return w
}

// sourceBytes returns about how much memory the records take that the transaction has read.
func (m *trimmer) sourceBytes() (bytes int) {
	if m.forgotPages {
		bytes = 2 * keptPageBytes // enough to count as long
	}
	for _, e := range m.tx.entries {
		if e.root.Tree {
			bytes += e.root.Length()
			continue
		}
		bytes += len(e.stored.Value) // a head is no source
		for _, page := range e.storedPages {
			bytes += len(page)
		}
	}
	return bytes
}

func (e *entry) isLongString() bool { return !e.Tree && e.tx.memory.isLong(e.length()) }

// longRecord reads a record or page in parts, because it fits into no message.
func (v *values) longRecord(key []byte) (found, *op.Error) {
	t := v.tx
	var whole found
	for {
		res := t.source.ask(t.ctx, op.InspectPart{Key: key, From: int64(len(whole.Value))})
		if res.Err != nil {
			return found{}, res.Err
		}
		if len(res.Next) != 16 || res.Version == 0 || whole.Version != 0 && res.Version != whole.Version {
			return found{}, errChanged
		}
		length := inspectedLength(&res)
		if whole.Version == 0 {
			whole = t.source.inspected(&res)
			whole.copied = 0
			whole.omitted = 0
			if t.source.view(t.ctx, wanted{key: key, extent: wholeValue, version: whole.Version}, 0) && t.source.found.Version == whole.Version { // the replica here needs no copy
				whole.Value = t.source.found.Value
				return whole, nil
			}
			if !t.memory.Hold(length) {
				return found{}, t.err
			}
			whole.Value = make([]byte, 0, length)
		}
		whole.Value = append(whole.Value, res.Value...)
		if len(whole.Value) >= length {
			return whole, nil
		}
	}
}

// longPage is source.page for a page that fits into no message.
func (v *values) longPage(e *entry, number uint64) ([]byte, *op.Error) {
	t := v.tx
	page, err := v.longRecord(t.SlotHash().PageKey(e.key, e.stored, number))
	if err != nil {
		return nil, err
	}
	root := t.source.ask(t.ctx, op.Stat{Key: e.key})
	if root.Err == nil && root.Version != e.stored.Version {
		return nil, errChanged
	}
	return page.Value, root.Err
}
