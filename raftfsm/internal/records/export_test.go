package records

// LastLong identifies the long value that was decoded last, or is nil.
func LastLong(t *Table) any {
	if last := t.dictionaries.lastLong.Load(); last != nil {
		return last
	}
	return nil
}
