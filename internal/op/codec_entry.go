package op

import (
	"encoding/binary"
	"fmt"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// The first field of every entry is its format. A replica halts at one that it does not know: it must
// not guess what its peers did.
const (
	entryFormat  = 2
	markedFormat = 3 // has marks
)

// Entry is what one log index holds: [format, marks, time, touches, commands]. Format 2 has no marks, see
// [Mark]. Touches are keys that were read since they last moved. They move to the recently used end of
// the list before the commands run.
type Entry struct {
	Time    int64 // log time in ms since the Unix epoch, see [GroupClock]
	Touches [][]byte
	// Sets, if it is not nil, is memory for the operations of commands that are a Set, as
	// most are. Next appends each there, and its command's Op is a *Set, which is good until
	// the memory is used again.
	Sets *[]Set
	// SeriesSets is the same for the operations of a Series that set a client's key. It may be the same memory.
	SeriesSets *[]Set

	ops   Decoder
	count int
}

// Entry returns the entry in b, and refers to its memory. [Entry.Next] decodes the commands.
func (d *Decoders) Entry(b []byte) (Entry, error) {
	r := d.reader(b)
	fields := r.array("entry")
	switch format := r.Uint("format"); {
	case r.err != nil:
	case format == entryFormat && fields == 4:
	case format == markedFormat && fields == 5:
		if marks := r.Bytes("marks"); len(marks)%2 != 0 {
			r.Fail("entry: marks of %d bytes", len(marks))
		}
	default:
		r.Fail("entry: format %d with %d fields; this program knows formats %d and %d", format, fields, entryFormat, markedFormat)
	}
	e := Entry{Time: r.Int("time"), Touches: r.keys()}
	e.count = r.array("commands")
	e.ops = r
	if e.count == 0 {
		return e, r.done()
	}
	return e, r.err
}

// Len returns the number of commands that Next has not returned yet.
func (e *Entry) Len() int { return e.count }

// Next returns the next command. Its Op is a Write. Call it Len times.
func (e *Entry) Next() (Command, error) {
	e.count--
	e.ops.seriesSets = e.SeriesSets
	c := e.ops.command(e.Sets)
	err := e.ops.err
	if e.count == 0 {
		err = e.ops.done()
	}
	if err != nil {
		return Command{}, err
	}
	if _, ok := c.Op.(Write); !ok {
		return Command{}, fmt.Errorf("entry holds the operation %s, which does not write", c.Op.Code())
	}
	return c, nil
}

// CheckEntry returns why a replica could not read an entry, or nil. The replica would stop there.
func (d *Decoders) CheckEntry(b []byte) error {
	entry, err := d.Entry(b)
	if err != nil {
		return err
	}
	entry.ops.checking = true
	sets := make([]Set, 0, 1) // for one command after the other
	for entry.Sets = &sets; entry.Len() > 0; sets = reuse.Empty(sets) {
		if _, err := entry.Next(); err != nil {
			return err
		}
	}
	return nil
}

// EntryBuilder puts commands into an entry, with the bytes that the clients sent. The zero value is
// empty and ready.
type EntryBuilder struct {
	ops      []byte
	unused   int // bytes at the start of ops, see headRoom
	count    int
	marks    []byte
	unmarked bool // an operation came without marks
}

const (
	// keptOps is how many bytes of memory a builder keeps for its next entry.
	keptOps = 2 << 20
	// headRoom is left free before a first command that is longer. If the entry's head fits there, Build need not copy the command.
	headRoom = 64 << 10
	// Between these sizes in bytes, the memory of a builder doubles. The small steps of append would allocate a full entry five times.
	doublingFrom = 256 << 10
	doublingTo   = 1 << 20
)

// Add appends an encoded command. The entry gets no marks.
func (eb *EntryBuilder) Add(raw []byte) { eb.AddMarked(raw, nil) }

// AddMarked appends an encoded command, with what AppendMarks returned for it.
func (eb *EntryBuilder) AddMarked(raw, marks []byte) {
	if len(raw) > keptOps && eb.count == 0 {
		eb.ops = make([]byte, headRoom, headRoom+len(raw))
		eb.unused = headRoom
	}
	size := len(eb.ops) + len(raw)
	if eb.count > 0 && size > max(cap(eb.ops), doublingFrom) && size <= doublingTo {
		eb.ops = append(make([]byte, 0, min(2*size, doublingTo)), eb.ops...)
	}
	eb.ops = append(eb.ops, raw...)
	eb.marks = append(eb.marks, marks...)
	eb.unmarked = eb.unmarked || marks == nil
	eb.count++
}

// Len returns the number of commands. Size returns their bytes.
func (eb *EntryBuilder) Len() int  { return eb.count }
func (eb *EntryBuilder) Size() int { return len(eb.ops) - eb.unused }

// Build returns the entry, with the time of the leader and at most MaxKeys touches. It empties the
// builder, and keeps its memory unless that is large.
func (eb *EntryBuilder) Build(time int64, touches [][]byte) []byte {
	headBytes := len(eb.marks) + 32 // at most
	for _, t := range touches {
		headBytes += len(t) + 5
	}
	if headBytes <= eb.unused {
		return eb.buildInPlace(time, touches)
	}
	b := make([]byte, 0, headBytes+eb.Size())
	b = eb.appendHead(b, time, touches)
	b = append(b, eb.ops[eb.unused:]...)
	*eb = EntryBuilder{ops: reuse.Empty(eb.ops), marks: reuse.Empty(eb.marks)}
	if cap(eb.ops) > keptOps {
		eb.ops = nil
	}
	return b
}

// buildInPlace gives the builder's memory to the entry.
func (eb *EntryBuilder) buildInPlace(time int64, touches [][]byte) []byte {
	head := eb.appendHead(nil, time, touches)
	entry := eb.ops[eb.unused-len(head):]
	copy(entry, head)
	*eb = EntryBuilder{}
	return entry
}

// appendHead appends all that stands before the commands.
func (eb *EntryBuilder) appendHead(b []byte, time int64, touches [][]byte) []byte {
	if eb.unmarked || eb.count == 0 {
		b = AppendUint(AppendArray(b, 4), entryFormat)
	} else {
		b = AppendBytes(AppendUint(AppendArray(b, 5), markedFormat), eb.marks)
	}
	b = AppendInt(b, time)
	b = AppendKeys(b, touches)
	b = append(b, mpArray32)
	return binary.BigEndian.AppendUint32(b, uint32(eb.count))
}
