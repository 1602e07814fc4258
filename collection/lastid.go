package collection

// LastID returns the last id that a stream has given out: its time and its sequence number.
func (c *Call) LastID() [2]uint64 {
	last := c.about().last
	return [2]uint64{last.ms, last.seq}
}

// RaiseLastID makes the last id of a stream at least floor, and reports whether it was lower.
func (c *Call) RaiseLastID(floor [2]uint64) bool {
	s := c.about()
	id := entryID{floor[0], floor[1]}
	if s.last.compare(id) >= 0 {
		return false
	}
	s.last = id
	c.setAbout(s)
	return true
}
