package freshmodel

// confirmations are what a voter notes when it confirms a leader's term: how long a lease may last
// that rests on this.
//
// It notes that by leader, because the death of a leader ends the leader's own leases at once, and
// no others.
type confirmations struct {
	ticks [replicas]uint8 // by leader: until the leases end
	ended [replicas]bool  // by leader: it has dropped its own leases since
}

// note notes that the voter has confirmed a leader's term.
func (c *confirmations) note(leader int, ticks uint8) {
	c.ticks[leader], c.ended[leader] = max(c.ticks[leader], ticks), false
}

// add adds later confirmations.
func (c *confirmations) add(later confirmations) {
	for leader, ticks := range later.ticks {
		if ticks > 0 {
			c.ticks[leader], c.ended[leader] = max(c.ticks[leader], ticks), later.ended[leader]
		}
	}
}

// until returns how long a replica may hold a lease that rests on these confirmations.
func (c *confirmations) until(holder int) (ticks uint8) {
	for leader := range c.ticks {
		if leader != holder || !c.ended[leader] {
			ticks = max(ticks, c.ticks[leader])
		}
	}
	return ticks
}

func (c *confirmations) forget() {
	for leader, ticks := range c.ticks {
		if ticks == 0 {
			c.ended[leader] = false
		}
	}
}

// succeed lets a new leader ask a voter which older terms it has confirmed. The two are a majority.
// So every lease of an older term rests on a confirmation by one of them.
func (g *group) succeed(s state, a, voter int, then then) {
	leader, r := &s.r[a], &s.r[voter]
	if !leader.leads || r.term > leader.term {
		return
	}
	g.enter(&s, voter, leader.term)
	changed := false
	for k, wait := range leader.inherited {
		ticks := max(leader.before.until(k), r.before.until(k))
		if g.fault == endCoversAll && (leader.before.anyEnded() || r.before.anyEnded()) {
			ticks = 0
		}
		if ticks < wait {
			leader.inherited[k], changed = ticks, true
		}
	}
	if changed {
		then(s, "%s asks %s which older terms it has confirmed", a, voter)
	}
}

func (c *confirmations) anyEnded() bool {
	for _, ended := range c.ended {
		if ended {
			return true
		}
	}
	return false
}
