package freshmodel

import "math/bits"

const (
	replicas = 3
	keys     = 2
	longest  = 6 // entries in a log

	// untold is how long a new leader waits for the others before it knows how long it must.
	untold = 15
)

// state is a group at one moment: its replicas, and one client that reads.
type state struct {
	r      [replicas]replica
	read   read
	newest [keys]uint8 // the newest version that anybody has seen
	stale  bool        // an answer was older than that

	prepared uint8 // index of the prepared transaction, once its coordinator knows of it
	decided  bool  // the other group has committed the transaction, and shows it

	// What may still happen in this world.
	writes, crashes, farewells, snapshots uint8
}

type replica struct {
	up     bool
	leads  bool
	term   uint8
	log    [longest]entry
	size   uint8 // entries in the log
	disk   uint8 // entries of the log that are on this disk
	behind uint8 // end of the log when the process started: nobody reads here before it is applied

	applied uint8 // entries that the state shows
	commit  uint8 // entries that were committed while this replica led, or 0
	checked uint8 // only with releaseLate and committedNoted: entries that no holder lacked
	marks   [keys]uint8

	lease    uint8 // ticks until it ends
	question question

	// What this replica knows as a voter: see confirmations_test.go.
	now, before confirmations

	// What it knows of the others as a leader. A replica that is no longer the leader keeps this
	// until it has applied what it had committed.
	match     [replicas]uint8 // entries that they have acknowledged
	holds     [replicas]uint8 // ticks until the leases end that it gave them
	inherited [replicas]uint8 // ticks until the leases end that earlier leaders gave them

	farewell [replicas]farewell // what it has sent to the others, and they have not received
}

// entry is an entry of the log: its term, and what it does.
type entry struct {
	term uint8
	kind kind
}

type kind uint8

const (
	begin   kind = iota // the first entry of a term
	write0              // changes key 0
	write1              // changes key 1
	prepare             // locks key 0 for a transaction
	finish              // changes key 0 as the transaction says, and unlocks it
)

// touches reports whether an entry may change a key, and says so itself. An entry that finishes a
// transaction names no keys.
func (e entry) touches(key int) bool {
	return e.kind == write0 && key == 0 || e.kind == write1 && key == 1 || e.kind == prepare && key == 0
}

// version returns which entry gave a key its value, in the state after so many entries. It also
// returns whether the key is locked there.
func (r *replica) version(key int, entries uint8) (version uint8, locked bool) {
	for i, e := range r.log[:entries] {
		switch {
		case e.kind == prepare && key == 0:
			locked = true
		case e.kind == finish && key == 0:
			version, locked = uint8(i+1), false
		case e.touches(key) && !locked: // a write of a locked key is refused
			version = uint8(i + 1)
		}
	}
	return version, locked
}

// show notes that somebody has seen what the first entries of a log do.
func (s *state) show(r *replica, entries uint8) {
	for key := range s.newest {
		version, _ := r.version(key, entries)
		s.newest[key] = max(s.newest[key], version)
	}
}

// leading reports whether replica n leads and can act.
func (s *state) leading(n int) bool { return s.r[n].up && s.r[n].leads }

// newestTerm returns the newest term of all replicas.
func (s *state) newestTerm() (term uint8) {
	for i := range s.r {
		term = max(term, s.r[i].term)
	}
	return term
}

// majority reports whether a set of replicas, one per bit, is a majority.
func majority(set uint8) bool { return bits.OnesCount8(set) > replicas/2 }

// pass lets a tick pass. All clocks count the same ticks. So a lease ends as late, and the wait for it
// as early, as the allowed drift permits.
func pass(ticks *uint8) {
	if *ticks > 0 && *ticks != untold {
		*ticks--
	}
}
