package clusterop

import (
	"math"

	"github.com/ringraft/ringraft/internal/op"
)

// A priority says how much a node is wanted as a leader. The name and the bounds are those of Redis.
const (
	PrioritySetting = "replica-priority"
	DefaultPriority = 100
	MaxPriority     = math.MaxInt32
)

// SetPriority changes the priority of a node, which stores it. The node must be running.
type SetPriority struct {
	Node     string `codec:"node"`
	Priority int64  `codec:"priority"`
}

func (SetPriority) Code() op.Code { return op.CodeSetPriority }

func (o SetPriority) Check(op.Limits) *op.Error {
	if o.Priority < 0 || o.Priority > MaxPriority {
		return op.Invalid("priority", "is %d; it must lie between 0 and %d", o.Priority, MaxPriority)
	}
	return nil
}

func (o SetPriority) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendString(b, o.Node), o.Priority)
}

func decodeSetPriority(r *op.Decoder) op.Op {
	return SetPriority{Node: string(r.Bytes("node")), Priority: r.Int("priority")}
}
