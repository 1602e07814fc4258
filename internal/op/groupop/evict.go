package groupop

import "github.com/ringraft/ringraft/internal/op"

// Evict frees memory below the group's limit, for a large request at a node that has a replica. It removes expired records first, and then
// follows the policy. Result: Unmet reports that it has stopped after some thousand records, and must be repeated.
type Evict struct {
	OnSlot uint16 // any of the group
	Keep   int64  // logical bytes that may stay, without those of unfinished writes
	// SpareLong counts keys of over MaxValueLimit bytes as used instead. The request may be reading one of them.
	SpareLong bool
}

func (Evict) Code() op.Code               { return op.CodeEvict }
func (Evict) NumSlots() int               { return 1 }
func (o Evict) Slot(int) uint16           { return o.OnSlot }
func (o Evict) Check(op.Limits) *op.Error { return op.CheckAtLeast("keep", o.Keep, 0) }
func (o Evict) Apply(s op.State) op.Result {
	return op.Result{Unmet: !s.(Target).EvictDownTo(o.Keep, o.SpareLong, nil)}
}

func (o Evict) AppendTo(b []byte) []byte {
	return op.AppendBool(op.AppendInt(op.AppendUint(b, uint64(o.OnSlot)), o.Keep), o.SpareLong)
}

func decodeEvict(r *op.Decoder) op.Op {
	return Evict{OnSlot: r.Slot("slot"), Keep: r.Int("keep"), SpareLong: r.Bool("spare_long")}
}

// EvictOwn is an [Evict] that takes only keys under one rule.
type EvictOwn struct {
	Evict
	Owner []byte // a key of the request, in any group. It selects the rule, and counts as used instead of being evicted
}

func (EvictOwn) Code() op.Code              { return op.CodeEvictOwn }
func (o EvictOwn) AppendTo(b []byte) []byte { return op.AppendBytes(o.Evict.AppendTo(b), o.Owner) }
func (o EvictOwn) Apply(s op.State) op.Result {
	return op.Result{Unmet: !s.(Target).EvictDownTo(o.Keep, o.SpareLong, o.Owner)}
}

func decodeEvictOwn(r *op.Decoder) op.Op {
	return EvictOwn{Evict: decodeEvict(r).(Evict), Owner: r.Bytes("owner")}
}
