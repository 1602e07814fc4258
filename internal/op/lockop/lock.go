package lockop

import (
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// lock is the value of such a record.
type lock struct {
	units  uint32
	places []place // those that hold the lock, then those that wait, each in the order in which they came
}

// place is somebody who holds a lock or waits for it.
type place struct {
	token    uint64 // the version that the record got when the place was taken
	deadline int64  // of the lease; 0 is none
	lease    uint32 // how long it lasts from the next renewal on, in ms
	units    uint32
	holds    bool
	owner    []byte
}

// The encoding of a lock: units, then the places. Each has token, deadline, lease and units, with a flag
// in the highest bit if it holds the lock, then the length of the owner and the owner. Numbers are
// big-endian. The token of a place that was just taken is 0: it is the record's own version.
const (
	placeHead = 8 + 8 + 4 + 4 + 1
	holdsFlag = 1 << 31
)

func (l *lock) encode() []byte {
	size := 4
	for i := range l.places {
		size += placeHead + len(l.places[i].owner)
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, size), l.units)
	for i := range l.places {
		p := &l.places[i]
		b = binary.BigEndian.AppendUint64(b, p.token)
		b = binary.BigEndian.AppendUint64(b, uint64(p.deadline))
		b = binary.BigEndian.AppendUint32(b, p.lease)
		units := p.units
		if p.holds {
			units |= holdsFlag
		}
		b = binary.BigEndian.AppendUint32(b, units)
		b = append(append(b, byte(len(p.owner))), p.owner...)
	}
	return b
}

// readLock returns the lock at a key as it was last written. Leases may have ended since.
func readLock(v op.View, key []byte) lock {
	rec, _ := v.Lookup(key)
	return decodeLock(rec)
}

func decodeLock(rec op.Record) (l lock) {
	b := rec.Value
	if len(b) < 4 {
		return lock{}
	}
	l.units, b = binary.BigEndian.Uint32(b), b[4:]
	l.places = make([]place, 0, len(b)/placeHead+1)
	for len(b) >= placeHead {
		p := place{
			token: binary.BigEndian.Uint64(b), deadline: int64(binary.BigEndian.Uint64(b[8:])),
			lease: binary.BigEndian.Uint32(b[16:]), units: binary.BigEndian.Uint32(b[20:]),
		}
		p.holds, p.units = p.units&holdsFlag != 0, p.units&^holdsFlag
		if p.token == 0 {
			p.token = rec.Version
		}
		end := min(placeHead+int(b[24]), len(b))
		p.owner, b = b[placeHead:end:end], b[end:]
		l.places = append(l.places, p)
	}
	return l
}

// ended reports whether the lease has ended, also if an election has cut it short.
func (p *place) ended(g grace) bool {
	return p.deadline != 0 && p.deadline <= g.now && (p.deadline <= g.before || g.now >= g.led+min(int64(p.lease)/2, mostGrace))
}

// leastWait is the shortest lease of those who wait, in ms. They need time to renew it.
const leastWait = 1000

// extend begins a lease anew.
func (p *place) extend(now int64) {
	p.deadline = now + int64(p.lease)
	if !p.holds {
		p.deadline = now + max(int64(p.lease), leastWait)
	}
}

// judge removes those whose lease has ended, and gives the lock to those who are next.
func (l *lock) judge(g grace) {
	l.places = slices.DeleteFunc(l.places, func(p place) bool { return p.ended(g) })
	free := l.free()
	for i := range l.places {
		p := &l.places[i]
		if p.holds {
			continue
		}
		if p.units > free {
			return // nobody overtakes whoever waits for more units
		}
		free -= p.units
		p.holds = true
		p.extend(g.now)
	}
}

func (l *lock) free() uint32 {
	free := l.units
	for i := range l.places {
		if l.places[i].holds {
			free -= l.places[i].units
		}
	}
	return free
}

// find returns the position of the place with a token, -1 if there is none.
func (l *lock) find(token uint64) int {
	return slices.IndexFunc(l.places, func(p place) bool { return p.token == token })
}

// store writes the lock. If nobody holds it or waits for it, its record is removed.
func (l *lock) store(s op.State, key []byte) (version uint64, err *op.Error) {
	if len(l.places) == 0 {
		version, _ = s.Remove(key)
		return version, nil
	}
	var last int64
	for _, p := range l.places {
		if p.deadline == 0 { // a lease without an end
			last = 0
			break
		}
		last = max(last, p.deadline+recordGrace)
	}
	version, _, err = s.Store(key, op.Record{Value: l.encode(), Deadline: last, Protected: true})
	return version, err
}

// Those who hold a lock cannot renew their leases during an election, and a new leader's clock may be ahead. So
// leases that had not ended before the new leader's first entry last a little longer after it: half their time, and
// mostGrace at most. That happens once in graceEvery, so an abandoned lock does not last much longer,
// however often leaders change.
const (
	mostGrace  = 30_000
	graceEvery = 60_000
	// recordGrace is how long a lock's record stays after its last lease, in ms: the clocks of two leaders may
	// differ by an hour.
	recordGrace = 3600_000 + mostGrace
)

// grace is what is known of the last change of leader.
type grace struct {
	now    int64
	led    int64 // when the new leader's first entry was applied
	before int64 // the group's time before that
}

// TermKey is the key of a record that each group has, whatever slots it owns.
var TermKey = op.AttachedKey(0, op.TermKind, nil)

func graceOf(v op.View) grace {
	g := grace{now: v.Now()}
	if rec, found := v.Lookup(TermKey); found && len(rec.Value) == 16 {
		g.led, g.before = int64(op.WordAt(rec.Value, 0)), int64(op.WordAt(rec.Value, 1))
	}
	return g
}

// Lead is the first operation of a leader.
type Lead struct{}

func (Lead) Code() op.Code             { return op.CodeLead }
func (Lead) NumSlots() int             { return 0 }
func (Lead) Check(op.Limits) *op.Error { return nil }
func (Lead) AppendTo(b []byte) []byte  { return b }
func decodeLead(r *op.Decoder) op.Op   { return Lead{} }

func (Lead) Apply(s op.State) op.Result {
	if last := graceOf(s); last.led != 0 && last.now < last.led+graceEvery {
		return op.Result{}
	}
	_, _, err := s.Store(TermKey, op.Record{Value: op.Words(uint64(s.Now()), uint64(s.Before())), Protected: true})
	return op.Result{Err: err}
}

// NewHolders calls found with the tokens of those who waited in the lock old, the value of its record, and
// hold the one in next. It reports whether anybody else holds the lock now than before.
//
// Holders are in the order in which they came, and new ones are behind the old ones. So one pass is enough, however many there are.
func NewHolders(old, next []byte, found func(token uint64)) (changed bool) {
	before, after := holders(old), holders(next)
	left := before
	for _, token := range after {
		for len(left) > 0 && left[0] != token {
			left = left[1:]
		}
		if len(left) == 0 || token == 0 { // 0 is a place that was just taken, also if the old lock had one
			changed = true
			found(token)
		}
	}
	return changed || len(before) != len(after)
}

// holders returns the tokens of those who hold a lock.
func holders(value []byte) (tokens []uint64) {
	for b := value[min(4, len(value)):]; len(b) >= placeHead && b[20]&(holdsFlag>>24) != 0; b = b[min(placeHead+int(b[24]), len(b)):] {
		tokens = append(tokens, binary.BigEndian.Uint64(b))
	}
	return tokens
}

func checkLease(ttl int64) *op.Error { return op.CheckMillis("ttl", ttl, op.MinLease, op.MaxLease) }

// ShiftLock returns the value of a lock with so many ms added to its leases. It has all tokens, so the record may get another version.
func ShiftLock(rec op.Record, by int64) []byte {
	l := decodeLock(rec)
	for i := range l.places {
		l.places[i].deadline = timeshift.Add(l.places[i].deadline, by)
	}
	return l.encode()
}
