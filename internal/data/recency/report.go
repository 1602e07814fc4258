package recency

// Report is what a leader tells of its group.
type Report struct {
	Group  Summary            `codec:"group,omitempty"`
	Quotas map[string]Summary `codec:"quotas,omitempty"` // by the prefix of their rule
}

// Summary describes the evictable bytes of a group, or of one of its rules.
type Summary struct {
	Dated Profile `codec:"dated,omitempty"`
	// Undated has the other bytes. They were last used at its time, or at any time before.
	Undated Use `codec:"undated,omitempty"`
	// Read estimates the bytes with a read that the log does not have yet. They are newer than they seem.
	Read int64 `codec:"read,omitempty"`
	// Volatile has a deadline. Persistent has none, and its policy spares it while Volatile is large.
	Volatile   int64 `codec:"volatile,omitempty"`
	Persistent int64 `codec:"persistent,omitempty"`
}

// Bytes returns the dated and the undated bytes.
func (s Summary) Bytes() int64 { return s.Dated.Bytes() + s.Undated.Bytes }

// Latest returns a profile of all bytes, with the latest time at which they can have been used.
func (s Summary) Latest() Profile { return append(Profile{s.Undated}, s.Dated...) }

// Add includes another rule of the same group.
func (s *Summary) Add(other Summary) {
	s.Dated = append(s.Dated, other.Dated...)
	s.Undated.Time = max(s.Undated.Time, other.Undated.Time)
	s.Undated.Bytes += other.Undated.Bytes
	s.Read += other.Read
	s.Volatile += other.Volatile
	s.Persistent += other.Persistent
}

// Scaled returns the summary in another unit, of which a byte has perByte.
func (s Summary) Scaled(perByte float64) Summary {
	scale := func(bytes int64) int64 { return int64(float64(bytes) * perByte) }
	scaled := Summary{
		Undated:    Use{Time: s.Undated.Time, Bytes: scale(s.Undated.Bytes)},
		Read:       scale(s.Read),
		Volatile:   scale(s.Volatile),
		Persistent: scale(s.Persistent),
	}
	for _, u := range s.Dated {
		scaled.Dated = append(scaled.Dated, Use{Time: u.Time, Bytes: scale(u.Bytes)})
	}
	return scaled
}
