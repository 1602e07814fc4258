package op

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// A queue is a collection in an attached record, in the slot of its name. So its jobs can be pushed and settled in one entry with changes
// of keys in this slot. It has commands of its own, which are [Element] and [Elements] as others are. See
// docs/decisions/0069-queues.md.

// QueueKey returns the key of the record of a queue.
func (h Hash) QueueKey(name []byte) []byte { return AttachedKey(h.SlotOf(name), QueueKind, name) }

// AwaitJob waits until a job of a queue can be claimed. Result: Found reports whether one can be. Otherwise TTL is the time until
// then if nobody pushes any, 0 if there is none.
type AwaitJob struct {
	Name []byte
	Wait int64 // how long the answer may take, in ms
}

func (AwaitJob) Code() Code            { return CodeAwaitJob }
func (AwaitJob) NumSlots() int         { return 1 }
func (o AwaitJob) Patience() int64     { return o.Wait }
func (o AwaitJob) Check(Limits) *Error { return cmp.Or(CheckName(o.Name), CheckWait(o.Wait)) }
func (o AwaitJob) AppendTo(b []byte) []byte {
	return AppendInt(AppendBytes(b, o.Name), o.Wait)
}
func (r *Decoder) awaitJob() Op { return AwaitJob{Name: r.Bytes("name"), Wait: r.Int("wait")} }

func (o AwaitJob) KeyAt(h Hash, _ int) []byte { return h.QueueKey(o.Name) }

func (o AwaitJob) Read(v View) Result {
	t, _, err := collectionAt(v, v.SlotHash().QueueKey(o.Name), collection.Queue, 0)
	if err != nil {
		return Fail(err)
	}
	next, found := collection.NextJob(t.Tree)
	return Result{Found: found && next <= v.Now(), TTL: UntilDeadline(next, v.Now())}
}

// Awaits: a job whose time comes changes nothing in the queue.
func (o AwaitJob) Awaits(h Hash, res *Result) (c Change, most int64, waits bool) {
	return Change{Key: h.QueueKey(o.Name)}, res.TTL, !res.Found
}

// queueItem is what a scan of queues tells of one: its name and its status.
func queueItem(v View, k Keyed) Item {
	name := []byte(k.Key)[AttachedHead:]
	t, _, _ := collectionAt(v, []byte(k.Key), collection.Queue, 0) // only queues have such keys
	return Item{Key: name, Found: true, Version: k.Version, Value: withClock(&collection.Call{Tree: t.Tree}, v).Status()}
}
