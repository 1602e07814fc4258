package consensus

import (
	"sync/atomic"
	"time"
)

// deposition remembers that a replica has lost its leadership without handing it over.
type deposition struct {
	led      atomic.Uint64 // the term in which it last led, until it knows a successor; then 0
	yielded  atomic.Uint64 // the term of a handover that has not failed
	replaced atomic.Pointer[time.Time]
}

// Deposed returns when this replica learned that another one had taken its leadership without a handover, or the zero time. pending says
// that it has lost the leadership in that way, and knows no successor yet.
func (r *Replica) Deposed() (replaced time.Time, pending bool) {
	d := &r.leadership.deposition
	led := d.led.Load()
	pending = led != 0 && led != d.yielded.Load() && !r.Leads()
	if at := d.replaced.Load(); at != nil {
		replaced = *at
	}
	return replaced, pending
}

// noteOtherLeader notes that the replica follows another one.
func (d *deposition) noteOtherLeader() {
	led := d.led.Load()
	if led != 0 && led != d.yielded.Load() {
		d.replaced.Store(new(time.Now()))
	}
	d.led.Store(0)
}
