package op

// Internal operations are proposed by a group's leader, never taken from clients.

// Sweep removes up to Limit records, sessions and decisions past their end, and records
// that are over a limit since it was lowered. Result: Number is how many.
type Sweep struct{ Limit int }

func (Sweep) Code() Code                 { return CodeSweep }
func (Sweep) NumSlots() int              { return 0 }
func (o Sweep) AppendTo(b []byte) []byte { return appendInt(b, int64(o.Limit)) }
func (r *reader) sweep() Op              { return Sweep{Limit: int(r.int("limit"))} }
func (o Sweep) Apply(s State) Result     { return Result{Number: int64(s.(Target).Sweep(o.Limit))} }

func (o Sweep) Check(Limits) *Error { return checkAtLeast("limit", int64(o.Limit), 1) }

// Configure gives a group the settings of the cluster map.
type Configure struct{ Settings GroupSettings }

func (Configure) Code() Code    { return CodeConfigure }
func (Configure) NumSlots() int { return 0 }
func (o Configure) AppendTo(b []byte) []byte {
	if b = appendInt(b, o.Settings.Packed()); o.Settings.Rules == "" {
		return appendUint(b, o.Settings.Epoch)
	}
	return appendBytes(appendUint(appendArray(b, 2), o.Settings.Epoch), []byte(o.Settings.Rules))
}

func (r *reader) configure() Op {
	packed, hasRules := r.int("max_bytes"), r.wrapped()
	if hasRules {
		r.tuple("epoch", 2)
	}
	s, err := UnpackSettings(packed, r.uint("epoch"))
	if hasRules {
		s.Rules = r.groupRules()
	}
	if err != nil {
		r.fail("%v", err)
	}
	return Configure{Settings: s}
}

func (o Configure) Apply(s State) Result {
	s.(Target).Configure(o.Settings)
	return Result{}
}

// Check refuses limits that hold no record.
func (o Configure) Check(Limits) *Error {
	return checkAtLeast("max-bytes", o.Settings.MaxBytes, MinMaxBytes)
}
