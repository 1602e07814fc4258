package access

// Equivalent is what a user's rules for Redis commands allow by the other protocols. Those have no commands, so a field is true only if
// the rules allow every command that does the same. See docs/decisions/0093-acl-rules.md.
type Equivalent struct {
	Reads, Writes bool // the user's keys
	Scans         bool
	Observes      bool // the status, events and metrics of the cluster
}

// Observes reports whether a user who has logged in may see the status, events and metrics of the cluster.
func (u *User) Observes() bool {
	r := u.current()
	return r != onlyRedis && !r.hidesStatus
}

// outsideRedis returns the rights for the other protocols.
func (d *Directory) outsideRedis(r *rights) *rights {
	if r == removed || len(r.Commands) == 0 && !r.OwnDatabases {
		return r
	}
	if r.OwnDatabases || d.rules.Equivalent == nil {
		return onlyRedis
	}
	allowed := d.rules.Equivalent(r.Commands)
	if allowed == (Equivalent{}) {
		return onlyRedis
	}
	other := &rights{Limits: r.Limits, hidesStatus: !allowed.Observes}
	other.OwnChannels = true // only Redis has channels
	other.Grants = allowed.narrow(r.Grants)
	other.Keys = allowed.narrow(r.Keys)
	other.Patterns = allowed.narrow(r.Patterns)
	if r.all {
		other.Grants = allowed.narrow([]Grant{{Read: true, Write: true}})
	}
	if r.all || r.May&Protect != 0 {
		other.May |= Protect
	}
	if allowed.Scans {
		other.May |= Scan
	}
	return other
}

func (e Equivalent) narrow(grants []Grant) []Grant {
	narrowed := make([]Grant, len(grants))
	for i, g := range grants {
		narrowed[i] = Grant{Prefix: g.Prefix, Read: g.Read && e.Reads, Write: g.Write && e.Writes}
	}
	return narrowed
}
