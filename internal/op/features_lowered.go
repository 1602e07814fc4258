package op

import "github.com/ringraft/ringraft/internal/op/compat"

// Lowered returns a write as all nodes of a cluster with this feature level know it. Before ClientLocks, locks of Redis clients are only
// sticky, and before EarlyLocks those without an end. Before Routine, a write has only a time to live.
func Lowered(o Op, level uint64) Op {
	facts := compat.At(level)
	if facts.Routine {
		return o
	}
	switch o := o.(type) {
	case Set:
		sticky := o.Lock && !facts.ClientLocks || o.early() && !facts.EarlyLocks
		if sticky {
			o.Lock, o.Sticky = false, true
		}
		if sticky || o.Deadline != 0 {
			o.Deadline = 0
			return o
		}
	case Expire:
		if o.Lock && !facts.ExpireLocks || o.Deadline != 0 {
			o.Lock = o.Lock && facts.ExpireLocks
			o.Deadline = 0
			return o
		}
	}
	return o
}
