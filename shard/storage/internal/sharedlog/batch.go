package sharedlog

import (
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// operation is what a record, or a run of records, changes once it is on disk.
type operation struct {
	view        *View // nil for kindRelease and kindFlush
	kind        recordKind
	segment     uint32 // kindRelease: the first that is needed
	first, last uint64 // as kindBounds has them; kindEntry and kindMoved: of the first entry
	done        chan error
}

// batch is what is written with one flush.
type batch struct {
	buf gather.Buffer // room for the flush's header, then records
	ops []operation

	strict bool // it must be on disk, whatever the log's durability is
}

// maxIdleBatch is the most memory that a batch keeps while it is empty, in bytes.
const maxIdleBatch = 1 << 20

// add encodes an operation into the batch. Encode may look at the length of its
// argument: that is where the record will stand, from the beginning of the flush.
func (b *batch) add(op operation, encode func(*gather.Buffer)) {
	if b.buf.Len() == 0 {
		b.buf.B = append(b.buf.B, make([]byte, flushHead)...)
	}
	encode(&b.buf)
	b.ops = append(b.ops, op)
	b.strict = b.strict || op.kind != kindEntry || op.view.id.Group == 0
}

// emptied returns the batch without content.
func (b batch) emptied() batch {
	if cap(b.buf.B) > maxIdleBatch {
		b.buf.B = nil
	}
	clear(b.ops)
	return batch{buf: gather.Buffer{B: reuse.Empty(b.buf.B)}, ops: reuse.Empty(b.ops)}
}
