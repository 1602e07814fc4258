package feed

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
)

// Most events have no reader. So the feed keeps a compressed value as it is, and a reader pays for the plain one.

// compressedEvent is a flag in the length of an event.
const compressedEvent = 1 << 31

// AddCompressed is Add for an event with a compressed value. d is its dictionary.
func (f *Feed) AddCompressed(e *op.Event, d *compressed.Dictionary) {
	if compressed.Length(e.Value) > op.EventValue {
		e.Large = true
		f.add(e, 0)
		return
	}
	f.add(e, compressedEvent)
	last := &f.chunks[len(f.chunks)-1]
	if d != nil && !slices.Contains(last.dictionaries, d) {
		last.dictionaries = append(last.dictionaries, d)
	}
}

// appendPlainEvent leaves out a damaged value. The reader then asks the group for it, which reports the damage.
func (c *chunk) appendPlainEvent(b, event []byte) []byte {
	events, _ := op.DecodeEvents(event) // add has encoded it
	e := &events[0]
	var err error
	e.Value, err = compressed.AppendPlain(nil, e.Value, c.dictionary(compressed.DictionaryOf(e.Value)))
	e.Large = err != nil
	return op.AppendEvent(b, e)
}

func (c *chunk) dictionary(id compressed.ID) *compressed.Dictionary {
	for _, d := range c.dictionaries {
		if d.ID() == id {
			return d
		}
	}
	return nil
}
