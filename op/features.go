package op

// takes refuses an operation that a node of the cluster may not know.
func (l Limits) takes(s *Spec) *Error {
	if l.Features == 0 || s.Since <= l.Features {
		return nil
	}
	return Invalid("code", "%s needs feature level %d, and the cluster is at level %d: update all nodes, then run ringraft cluster upgrade", s.Name, s.Since, l.Features)
}

// Check returns why a cluster with the limits l refuses o, or nil.
func Check(o Op, l Limits) *Error {
	if err := l.takes(&specs[o.Code()]); err != nil {
		return err
	}
	return o.Check(l)
}

// has reports whether all nodes know a feature level.
func (l Limits) has(level uint64) bool { return l.Features == 0 || l.Features >= level }
