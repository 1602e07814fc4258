package groupop

import "github.com/ringraft/ringraft/internal/op"

// Internal operations are proposed by a group's leader, never taken from clients.

// Sweep removes up to Limit records, sessions and decisions past their end, and records
// that are over a limit since it was lowered. Result: Number is how many.
type Sweep struct{ Limit int }

func (Sweep) Code() op.Code              { return op.CodeSweep }
func (Sweep) NumSlots() int              { return 0 }
func (o Sweep) AppendTo(b []byte) []byte { return op.AppendInt(b, int64(o.Limit)) }
func decodeSweep(r *op.Decoder) op.Op    { return Sweep{Limit: int(r.Int("limit"))} }
func (o Sweep) Apply(s op.State) op.Result {
	return op.Result{Number: int64(s.(Target).Sweep(o.Limit))}
}

func (o Sweep) Check(op.Limits) *op.Error { return op.CheckAtLeast("limit", int64(o.Limit), 1) }

// Configure gives a group the settings of the cluster map.
type Configure struct{ Settings op.GroupSettings }

func (Configure) Code() op.Code { return op.CodeConfigure }
func (Configure) NumSlots() int { return 0 }
func (o Configure) AppendTo(b []byte) []byte {
	if b = op.AppendInt(b, o.Settings.Packed()); o.Settings.Rules == "" {
		return op.AppendUint(b, o.Settings.Epoch)
	}
	return op.AppendBytes(op.AppendUint(op.AppendArray(b, 2), o.Settings.Epoch), []byte(o.Settings.Rules))
}

func decodeConfigure(r *op.Decoder) op.Op {
	packed, hasRules := r.Int("max_bytes"), r.Wrapped()
	if hasRules {
		r.Tuple("epoch", 2)
	}
	s, err := op.UnpackSettings(packed, r.Uint("epoch"))
	if hasRules {
		s.Rules = r.GroupRules()
	}
	if err != nil {
		r.Fail("%v", err)
	}
	return Configure{Settings: s}
}

func (o Configure) Apply(s op.State) op.Result {
	s.(Target).Configure(o.Settings)
	return op.Result{}
}

// Check refuses limits that hold no record.
func (o Configure) Check(op.Limits) *op.Error {
	return op.CheckAtLeast("max-bytes", o.Settings.MaxBytes, op.MinMaxBytes)
}
