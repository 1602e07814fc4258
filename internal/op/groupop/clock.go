package groupop

import "github.com/ringraft/ringraft/internal/op"

// SetClock changes the [op.GroupClock]. Result: Unmet if the set-back must wait for a prepared transaction, a split or a restore.
type SetClock struct {
	Epoch      uint64 // of the cluster map that has WallOffset. The offset of an older map is ignored
	WallOffset int64
	LogOffset  int64
	// SetBack moves the group's time back, and all stored times with it, but no further than LogOffset grows.
	SetBack int64
}

func (SetClock) Code() op.Code             { return op.CodeSetClock }
func (SetClock) NumSlots() int             { return 0 }
func (SetClock) Check(op.Limits) *op.Error { return nil }

func (o SetClock) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendInt(op.AppendInt(op.AppendUint(b, o.Epoch), o.WallOffset), o.LogOffset), o.SetBack)
}

func decodeSetClock(r *op.Decoder) op.Op {
	return SetClock{Epoch: r.Uint("epoch"), WallOffset: r.Int("wall"), LogOffset: r.Int("log"), SetBack: r.Int("back")}
}

func (o SetClock) Apply(s op.State) op.Result {
	return op.Result{Unmet: !s.(Target).SetClock(o)}
}
