package client

import (
	"cmp"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op/outboxop"
)

// Outbox is a list of events that are written together with the changes that they describe: see [EmitOp]. Each group
// of consumers gets every event at least once, and the events of one key in order: see [Outbox.Consume]. Make it with
// [Client.OutboxAt]: it costs nothing, and sends nothing.
type Outbox struct {
	client *Client
	name   string
}

// OutboxAt returns the outbox with a name.
func (c *Client) OutboxAt(name string) Outbox { return Outbox{c, name} }

// DefaultKeep is the age at which the cluster removes an event that all groups of consumers have handled.
const DefaultKeep = outboxop.DefaultKeep * time.Millisecond

// EmitOp puts an event about key into an outbox. In a [Txn] with the change, both happen or none. The key need not
// exist. The event stays until all groups of consumers have handled it. With WithTTL, it expires after that time
// instead, even if it is unread. The maximum is 30 days.
//
// If key is also written in the transaction, or has the {tag} of a written key, the event needs no extra log entry.
func EmitOp(outbox, key string, event []byte, opts ...WriteOption) Op {
	o, err := newWriteOptions(withTTL, opts)
	keep := cmp.Or(outboxop.ExpireAfter(o.ttl), outboxop.DefaultKeep)
	return Op{op: outboxop.Emit{Key: []byte(key), Outbox: []byte(outbox), Body: event, Keep: keep}, err: err}
}

// Emit puts an event about key into the outbox, without changing the key. It returns the event's id.
func (o Outbox) Emit(ctx context.Context, key string, event []byte, opts ...WriteOption) (id string, err error) {
	res, err := o.client.write(ctx, EmitOp(o.name, key, event, opts...))
	if err != nil {
		return "", err
	}
	return outboxop.EventID(o.client.slotHash().SlotOf([]byte(key)), uint64(res.Number)), nil
}

// Emits adds an event about the same key to a [Client.Do]: both happen or none.
func Emits(outbox string, event []byte) WriteOption {
	return func(o *writeOptions) {
		o.give(emits, emits)
		o.outbox, o.event = outbox, event
	}
}

// OutboxEvent is an event of an outbox.
type OutboxEvent struct {
	// ID is the same whenever the event is delivered, and no other event of the outbox has it. With [Client.Once], its effects happen
	// exactly once.
	ID   string
	Key  string
	Body []byte
	Time time.Time // when it was emitted
	// Missed is how many events before this one the group has missed, because they expired or were removed to make room.
	Missed uint64
	// Failures is the number of failed attempts to handle the event.
	Failures uint64
}

func newOutboxEvent(slot uint16, e outboxop.OutboxEvent) OutboxEvent {
	return OutboxEvent{ID: outboxop.EventID(slot, e.Number), Key: string(e.Key), Body: e.Body, Time: time.UnixMilli(e.Time)}
}
