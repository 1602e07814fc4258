package groupop

import (
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// A restore gives all groups the records of a backup, at one instant. Its id is the epoch of the cluster map in which it began.
// Until the end, the records of the backup are beside those that the groups serve. See docs/decisions/0047-backups.md.

// Refill puts records of a backup into the state that the group of a slot gets when the restore ends. Without records, it
// says that the restore is still under way. Result: Unmet if that is over, or a later one has begun.
type Refill struct {
	Restore uint64
	Adopt
}

// Suspend lets a group serve nobody until the restore has ended. Result: Unmet if a transaction has locked keys or, with Blank,
// the group has records of clients. Then nothing has changed. Found tells the second case.
type Suspend struct {
	OnSlot  uint16 // one of the group
	Restore uint64
	Blank   bool
}

// EndRestore tells a group whether it gets the records of the backup. Then it serves again.
type EndRestore struct {
	Restore uint64
	Done    bool
	// Without FreshIDs, only versions are new after the restore.
	FreshIDs bool
}

func (Refill) Code() op.Code                 { return op.CodeRefill }
func (o Refill) AppendTo(b []byte) []byte    { return o.Adopt.AppendTo(op.AppendUint(b, o.Restore)) }
func decodeRefill(r *op.Decoder) op.Op       { return Refill{r.Uint("restore"), decodeAdopt(r).(Adopt)} }
func (o Refill) Apply(s op.State) op.Result  { return s.(Target).Refill(o) }
func (o Refill) Check(l op.Limits) *op.Error { return o.check(l) }

// KeyAt names no keys, since nothing changes at them yet.
func (Refill) KeyAt(op.Hash, int) []byte { return nil }

func (Suspend) Code() op.Code                { return op.CodeSuspend }
func (Suspend) NumSlots() int                { return 1 }
func (o Suspend) Slot(int) uint16            { return o.OnSlot }
func (Suspend) Check(op.Limits) *op.Error    { return nil }
func (o Suspend) Apply(s op.State) op.Result { return s.(Target).Suspend(o) }
func (o Suspend) AppendTo(b []byte) []byte {
	return op.AppendBool(op.AppendUint(op.AppendUint(b, uint64(o.OnSlot)), o.Restore), o.Blank)
}
func decodeSuspend(r *op.Decoder) op.Op {
	return Suspend{OnSlot: r.Slot("slot"), Restore: r.Uint("restore"), Blank: r.Bool("blank")}
}

func (EndRestore) Code() op.Code             { return op.CodeEndRestore }
func (EndRestore) NumSlots() int             { return 0 }
func (EndRestore) Check(op.Limits) *op.Error { return nil }
func (o EndRestore) AppendTo(b []byte) []byte {
	b = op.AppendUint(b, o.Restore)
	if o.FreshIDs { // [done]
		b = op.AppendArray(b, 1)
	}
	return op.AppendBool(b, o.Done)
}
func decodeEndRestore(r *op.Decoder) op.Op {
	o := EndRestore{Restore: r.Uint("restore"), FreshIDs: r.Wrapped()}
	if o.FreshIDs {
		r.Tuple("done", 1)
	}
	o.Done = r.Bool("done")
	return o
}
func (o EndRestore) Apply(s op.State) op.Result {
	s.(Target).EndRestore(o)
	return op.Result{}
}

// FloorAbove returns a version that is higher than known, and than all that a forgotten state has given out before now, in ms since the
// Unix epoch. It is the time in µs, because no slot takes a million versions per second for long. If the clock is evidently wrong, it
// is the next era.
func FloorAbove(known uint64, now int64) uint64 {
	if clock := uint64(now) * 1000; now < (maxVersion-1<<48)/1000 && clock > known {
		return clock
	}
	return (known>>EraBits + 1) << EraBits
}

// SetFloor makes the numbers of new events higher than floor. No slot of the group may have a lower version.
func SetFloor(s op.State, floor uint64) {
	_ = s.Surely(0, func() { // it is not refused without growth
		_, _, _ = s.Store(op.FloorKey, op.Record{Value: op.Words(floor), Protected: true})
	})
}

// CountsIDs reports whether the value of a collection's record is that of a stream or a queue.
func CountsIDs(value []byte) bool {
	return len(value) >= op.TreeHead && (collection.Type(value[0]) == collection.Stream || collection.Type(value[0]) == collection.Queue)
}
