package lua

// Only live memory counts. Go frees the garbage, but cannot tell how much one run keeps. So a run adds up what it allocates, and takes a
// census whenever the sum has doubled: it visits all values that it can reach, and continues with their size.

import "math"

// The sizes of Go's objects, in bytes, rounded up as its allocator does.
const (
	valueSize    = 24
	nodeSize     = 56
	textSize     = 32 // without the bytes
	tableSize    = 80
	functionSize = 48
	pointerSize  = 8
	upvalueSize  = 48
	frameSize    = 64
)

const (
	// firstCensus is the number of bytes below which a run takes no census.
	firstCensus = 256 << 10
	// A run that is close to its limit may allocate 1/slackShare of it between two censuses. Otherwise it would do little else.
	slackShare = 16
	// reserveUnit is the number of bytes that a run reserves from its supervisor at a time.
	reserveUnit = 64 << 10
)

// mark is the number of the last census that has visited an object.
type mark uint32

// permanent marks the objects that outlive runs. They never change, and count for no run.
const permanent mark = math.MaxUint32

// heap is the memory account of a run, in bytes.
type heap struct {
	used       int // live at the last census, or allocated since
	nextCensus int
	reserved   int // from the supervisor
	lastMark   mark
}

// Allocate counts memory that the caller is about to allocate. It ends the run if there is not enough. The memory counts as live until the
// running builtin returns, and after that as far as the script can reach it.
func (s *State) Allocate(bytes int) {
	if bytes > min(s.heap.nextCensus, s.heap.reserved)-s.heap.used {
		s.makeRoom(bytes)
	}
	s.heap.used += bytes
	s.frame().held += bytes
	s.Work(bytes / copiedPerStep)
}

// Held returns the memory that the running builtin has allocated.
func (s *State) Held() int { return s.frame().held }

// Release says that the running builtin needs some of its memory no longer.
func (s *State) Release(bytes int) { s.frame().held -= bytes }

// MemoryUsed returns the bytes that were live at the last census, or were allocated since.
func (s *State) MemoryUsed() int { return s.heap.used }

// RaiseMemory lets the present run have more bytes.
func (s *State) RaiseMemory(bytes int) { s.limits.Memory += bytes }

// Lender may give a run memory beyond its limit.
type Lender interface {
	// Borrow returns by how many bytes the limit rises.
	Borrow(lacking int) int
}

// Expect ends the run unless so many further bytes fit.
func (s *State) Expect(bytes int) { s.collectFor(bytes) }

// ListSize returns the memory of a list of n strings, without their bytes.
func ListSize(n int) int { return n * (valueSize + textSize) }

// Collect takes a census.
func (s *State) Collect() { s.collectFor(0) }

func (s *State) makeRoom(bytes int) {
	if bytes > s.heap.nextCensus-s.heap.used || s.reserve(bytes) != nil {
		s.collectFor(bytes)
	}
}

// collectFor takes a census, and ends the run unless further bytes fit.
func (s *State) collectFor(bytes int) {
	s.heap.used = s.liveBytes()
	if lacking := bytes - (s.limits.Memory - s.heap.used); lacking > 0 && s.limits.Lender != nil {
		s.RaiseMemory(s.limits.Lender.Borrow(lacking))
	}
	limit := s.limits.Memory
	if bytes > limit-s.heap.used {
		s.Abort(ErrMemory)
	}
	live := s.heap.used + bytes
	s.heap.nextCensus = min(max(2*live, firstCensus), max(limit, live+limit/slackShare))
	if err := s.reserve(bytes); err != nil {
		s.Abort(err)
	}
}

// reserve adjusts the reservation to the memory in use and further bytes.
func (s *State) reserve(bytes int) error {
	total := (s.heap.used + bytes + reserveUnit - 1) / reserveUnit * reserveUnit
	err := s.limits.Supervisor.Reserve(total)
	if err == nil {
		s.heap.reserved = total
	}
	return err
}

func (s *State) liveBytes() int {
	s.recycler.stop()
	s.heap.lastMark++
	c := census{state: s, mark: s.heap.lastMark, bytes: len(s.stack)*valueSize + cap(s.frames)*frameSize}
	top := s.ceiling()
	clear(s.stack[top:])
	clear(s.frames[len(s.frames):cap(s.frames)])
	s.Work(len(s.stack) / visitedPerStep)
	for i := range s.frames {
		if s.frames[i].prototype() == nil {
			c.bytes += s.frames[i].held
		}
	}
	c.visitAll(s.stack[:top]...)
	return c.bytes
}

// census marks objects, and adds up their sizes. It does not recurse, because a script decides how deep its values are.
type census struct {
	state   *State
	mark    mark
	bytes   int
	pending []any // marked tables and functions whose contents are not visited yet
}

func (c *census) visitAll(roots ...Value) {
	for _, root := range roots {
		c.visit(root)
	}
	for len(c.pending) > 0 {
		object := c.pending[len(c.pending)-1]
		c.pending = c.pending[:len(c.pending)-1]
		switch object := object.(type) {
		case *Table:
			c.visitTable(object)
		case *function:
			c.visitFunction(object)
		}
	}
}

// claim marks an object, and reports whether that is its first visit.
func (c *census) claim(m *mark) bool {
	if *m >= c.mark {
		return false
	}
	*m = c.mark
	return true
}

func (c *census) visit(v Value) {
	switch ref := v.ref.(type) {
	case *text:
		if c.claim(&ref.mark) {
			c.bytes += textSize + len(ref.bytes)
		}
	case *Table:
		if c.claim(&ref.mark) {
			c.pending = append(c.pending, ref)
		}
	case *function:
		if c.claim(&ref.mark) {
			c.pending = append(c.pending, ref)
		}
	}
}

func (c *census) visitTable(t *Table) {
	c.state.Work(1 + (len(t.array)+len(t.nodes))/visitedPerStep)
	c.bytes += tableSize + len(t.array)*valueSize + len(t.nodes)*nodeSize
	if t.meta != nil {
		c.visit(t.meta.Value())
	}
	for _, item := range t.array {
		c.visit(item)
	}
	for i := range t.nodes {
		c.visit(t.nodes[i].key)
		c.visit(t.nodes[i].value)
	}
}

func (c *census) visitFunction(f *function) {
	c.state.Work(1 + len(f.upvalues)/visitedPerStep)
	c.bytes += functionSize + len(f.upvalues)*pointerSize
	if f.builtin != nil {
		c.bytes += builtinSize
	}
	for _, u := range f.upvalues {
		if c.claim(&u.mark) {
			c.bytes += upvalueSize
			c.visit(*u.value)
		}
	}
}
