package collection

import "errors"

// A read learns the size of its answer only while it builds that. So it asks its reader for memory whenever a long answer grows. After a
// refusal it only counts, and then tells the reader how much to wait for. See docs/decisions/0124-heads.md.

// ErrNoMemory says that Call.Reader has refused the memory for the answer.
var ErrNoMemory = errors.New("there is no memory for the answer")

const (
	// ElementMemory is how many bytes an element of a list takes beside its text: a slice, and a head in the encoding.
	ElementMemory = 32
	// unreserved is how many bytes an answer may take without a reservation.
	unreserved = 64 << 10
)

// reservation is what a call has asked its reader for.
type reservation struct {
	bytes    int
	refused  bool
	unlisted int // elements that the list lacks since the refusal. Call.omitted has their bytes
}

// mayHold reports whether the answer may grow to so many bytes.
func (c *Call) mayHold(bytes int) bool {
	r := &c.reserved
	if c.Reader != nil && bytes > max(r.bytes, unreserved) && !r.refused {
		r.bytes = bytes + bytes/8 // so that it need not ask for each element
		r.refused = !c.Reader.Reserve(r.bytes)
	}
	return !r.refused
}

// omit counts elements for which the list has no memory.
func (c *Call) omit(elements [][]byte) {
	c.reserved.unlisted += len(elements)
	for _, element := range elements {
		c.omitted += len(element)
	}
}

// reportShortage tells the reader the memory of the whole answer, or of as much as shows that it fits into no message.
func (c *Call) reportShortage() {
	bytes := len(c.Value) + c.omitted
	for _, element := range c.List {
		bytes += len(element)
	}
	elements := len(c.List) + c.reserved.unlisted
	if c.Most > 0 {
		elements = min(elements, c.Most)
	}
	c.Reader.Reserve(min(bytes, maxNested) + elements*ElementMemory)
}
