// Package messagelog defines the records that carry the Pub/Sub messages of a transaction through the groups' logs.
//
// The home group logs the messages at Decide, with the index of each Prepare. Each participant logs a marker at Finish. A reader delivers
// the messages after every Prepare, and before it passes any marker. Both rules point back in time, so readers cannot deadlock.
// See docs/decisions/0045-feed.md.
package messagelog

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
)

// Record is the value of op.AttachMessages.
type Record struct {
	Messages []byte          `codec:"messages,omitempty"` // as the broker encodes them; a marker has none
	Prepared []op.GroupIndex `codec:"prepared,omitempty"`
	Home     uint16          `codec:"home,omitempty"` // in a marker: the slot of the messages
}

// Publisher is the connection that has published a message. The zero value is an unknown one.
type Publisher struct {
	ID    uint64 `codec:"id"`              // random
	Epoch uint64 `codec:"epoch,omitempty"` // grows with each unknown outcome
}

// IsMarker reports whether the record stands for messages that the home group has logged.
func (r Record) IsMarker() bool { return len(r.Messages) == 0 }

// Attach returns the operation that logs the record. Messages and their markers have the same id.
func (r Record) Attach(slot uint16, id uint64) op.Attach {
	return op.AttachMessages(slot, id, op.EncodeDetail(r))
}

// IDOf returns the id in the key of a record.
func IDOf(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// Of returns the record that an operation logs, if any.
func Of(o op.Op) (r Record, id uint64, found bool) {
	attach, isAttach := o.(op.Attach)
	if !isAttach || !op.IsMessagesKey(attach.Key) {
		return r, 0, false
	}
	err := op.DecodeDetail(attach.Value, &r)
	return r, IDOf(attach.Key), err == nil
}
