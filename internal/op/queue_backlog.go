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
	return k.Key[AttachedHead:], s
}
