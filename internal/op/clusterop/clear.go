package clusterop

import "github.com/ringraft/ringraft/internal/op"

// Clear deletes the keys with a prefix, in the slots from From on, until the node pauses. With From 0, it first outdates their loads. The
// node lists the keys itself, so the user needs no right to list them.
//
// Result: Version is the From of the next request, or op.Slots at the end. Number is how many keys were deleted.
type Clear struct {
	Prefix []byte
	From   uint16
}

func (Clear) Code() op.Code { return op.CodeClear }

func (o Clear) Check(l op.Limits) *op.Error {
	if len(o.Prefix) == 0 {
		return op.Invalid("prefix", "is empty, so all keys of the cluster would be deleted")
	}
	return op.Scan{Prefix: o.Prefix, Cursor: op.ScanCursor(o.From, nil), Last: op.Slots - 1, Limit: 1}.Check(l)
}

func (o Clear) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendBytes(b, o.Prefix), uint64(o.From))
}

func decodeClear(r *op.Decoder) op.Op {
	return Clear{Prefix: r.Bytes("prefix"), From: r.Slot("from")}
}
