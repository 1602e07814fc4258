package outboxop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// valuesView is a view that only looks up keys.
type valuesView struct {
	op.Loose
	noView
}

type noView struct{ rest }

type rest struct{ op.View }

// TestEveryPageOfEventsFitsIntoAnAnswer: otherwise consumers could never get past it.
func TestEveryPageOfEventsFitsIntoAnAnswer(t *testing.T) {
	t.Parallel()
	outbox, small, largest := []byte("o"), make([]byte, eventBytes/2), make([]byte, op.MaxValueLimit)
	v := valuesView{Loose: op.Loose{Records: map[string]op.Record{}}}
	for slot, events := range [][][]byte{{small, largest, small}, {largest}} {
		v.Records[string(outboxKey(uint16(slot), outbox))] = op.Record{Value: outboxPart{first: 1, next: 1 + uint64(len(events))}.record().Value}
		for i, event := range events {
			v.Records[string(eventKey(uint16(slot), outbox, 1+uint64(i)))] = op.Record{Value: event}
		}
	}
	read := 0
	for o := (ReadEvents{Outbox: outbox, Last: 1, Limit: 10}); ; {
		res := o.Read(v)
		parts, err := DecodeEventParts(res.Detail)
		if size := len(res.AppendTo(nil)); err != nil || size > op.MaxMessage {
			t.Fatalf("a page of %d bytes, %v; an answer holds %d", size, err, op.MaxMessage)
		}
		for _, p := range parts {
			read += len(p.Events)
		}
		if !res.Found || read > 4 {
			break
		}
		o.From, o.After = uint16(op.WordAt(res.Next, 0)), op.WordAt(res.Next, 1)
		o.First = o.From
	}
	if read != 4 {
		t.Errorf("read %d events, want 4", read)
	}
}
