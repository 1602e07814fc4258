package exec

import "github.com/ringraft/ringraft/internal/sys/reuse"

// A transaction reads keys for many reasons. A read is a use, for the order of eviction, only if the running command says so.

// NoTouch returns Job.NoTouch of the running unit.
func (t *Tx) NoTouch() bool { return t.noTouch }

// SetTouching says whether the keys that are loaded from now on are used.
func (t *Tx) SetTouching(on bool) { t.touching = on }

func (t *Tx) touch(e *entry) {
	if t.touching && e.present && !e.written && !e.touched {
		e.touched = true
		t.used = append(t.used, e)
		if t.source.lock != nil { // the run is long, and may forget the entry
			t.countUses()
		}
	}
}

// countUses ends a unit. The commit moves the keys that it has written.
func (t *Tx) countUses() {
	for _, e := range t.used {
		if !e.written {
			t.source.cfg.Replicas.Touch(e.key)
		}
	}
	t.used = reuse.Empty(t.used)
}
