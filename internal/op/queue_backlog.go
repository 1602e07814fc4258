package op

import "github.com/ringraft/ringraft/internal/data/collection"

// This file measures queues and outboxes for a node's metrics. It has no operations: a node reads its own replicas.

// QueueBacklog returns the name and the status of the queue in a record of [QueueKind]. A job that is due becomes ready only with the next
// claim. So if none is ready, Oldest is when the first one was due.
func QueueBacklog(v View, k Keyed) (name string, s collection.QueueStatus) {
	t, _, _ := collectionAt(v, []byte(k.Key), collection.Queue, 0) // only queues have such keys
	s = collection.ReadStatus(withClock(&collection.Call{Tree: t.Tree}, v).Status())
	if due, found := collection.NextJob(t.Tree); found && s.Ready == 0 && due <= v.Now() {
		s.Oldest = due + v.Clock().WallOffset
	}
	return k.Key[attachedHead:], s
}

// EventBacklog describes the events that a consumer group has not handled.
type EventBacklog struct {
	Events  int64 // are still stored
	Dropped int64 // have expired or were evicted
	Age     int64 // of the oldest stored one, in ms
}

// OutboxBacklog measures the part of an outbox in a record of [OutboxKind]. whole is the backlog of a group that has not begun to read it.
func OutboxBacklog(v Reader, k Keyed) (name string, whole EventBacklog, byGroup map[string]EventBacklog) {
	key, part := []byte(k.Key), readPart(k.Record)
	slot, outbox := v.SlotHash().SlotOf(key), key[attachedHead:]
	from := func(next uint64) EventBacklog {
		first := firstEvent(v, slot, outbox, part, next)
		stored := part.count(first)
		return EventBacklog{Events: int64(stored), Dropped: int64(part.count(next) - stored), Age: ageOf(v, slot, outbox, first)}
	}
	byGroup = map[string]EventBacklog{}
	for group := range part.eachGroup() {
		if reader := readerOf(v, slot, outbox, group); reader.token != 0 { // else it has expired
			byGroup[string(group)] = from(reader.next)
		}
	}
	return k.Key[attachedHead:], from(0), byGroup
}
