package exec

import "github.com/ringraft/ringraft/internal/sys/reuse"

// A transaction reads keys for many reasons. A read is a use, for the order of eviction, only if the running command says so.

// Uses has the keys that the running unit has used.
type Uses struct {
	source   *source
	noTouch  bool     // see Job.NoTouch
	touching bool     // see SetTouching
	used     []*entry // that the replicas have not heard of yet
}

func (u *Uses) beginUnit(noTouch bool) { u.noTouch = noTouch }
func (u *Uses) forgetEntries()         { u.used = nil }

// NoTouch returns Job.NoTouch of the running unit.
func (u *Uses) NoTouch() bool { return u.noTouch }

// SetTouching says whether the keys that are loaded from now on are used.
func (u *Uses) SetTouching(on bool) { u.touching = on }

func (u *Uses) touch(e *entry) {
	if u.touching && e.present && !e.written && !e.touched {
		e.touched = true
		u.used = append(u.used, e)
		if u.source.lock != nil { // the run is long, and may forget the entry
			u.count()
		}
	}
}

// count ends a unit. The commit moves the keys that it has written.
func (u *Uses) count() {
	for _, e := range u.used {
		if !e.written {
			u.source.cfg.Replicas.Touch(e.key)
		}
	}
	u.used = reuse.Empty(u.used)
}
