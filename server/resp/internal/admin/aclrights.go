package admin

import (
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// This file turns an account into rules, and the rules back into an account. An account that no word has changed keeps its rights.
// Otherwise it gets rules for commands and channels, which mean what they do in Redis.

// newRules returns those of a new user, who may do nothing.
func (s *Server) newRules(name string) aclRules {
	r := aclRules{server: s, editsRights: true}
	r.Name = name
	r.Off = true
	r.Commands = []string{"-@all"}
	r.OwnChannels = true
	if s.AllChannels {
		r.Channels = []string{"*"}
	}
	return r
}

// rulesOf returns the rules of an account.
func (s *Server) rulesOf(a access.Account) aclRules {
	r := aclRules{Account: a, server: s, before: a.Rights, hadAllKeys: isOrdinaryAdmin(a)}
	r.Grants = slices.Clone(a.Grants)
	r.Keys = slices.Clone(a.Keys)
	r.Patterns = slices.Clone(a.Patterns)
	r.Channels = slices.Clone(a.Channels)
	r.ChannelPatterns = slices.Clone(a.ChannelPatterns)
	r.Commands = slices.Clone(a.Commands)
	if len(a.Commands) == 0 {
		r.Commands = ordinaryCommands(a.Rights)
	}
	return r
}

// ordinaryCommands returns rules for what a user without any may do.
func ordinaryCommands(rights access.Rights) []string {
	reads := slices.ContainsFunc(rights.Grants, func(g access.Grant) bool { return g.Read })
	writes := slices.ContainsFunc(rights.Grants, func(g access.Grant) bool { return g.Write })
	switch {
	case rights.May&access.Admin != 0:
		return []string{"+@all"}
	case !reads && !writes && rights.May == 0:
		return []string{"-@all"}
	}
	rules := []string{"+@all", "-@admin"}
	unless := func(has bool, more ...string) {
		if !has {
			rules = append(rules, more...)
		}
	}
	unless(reads, "-@read")
	unless(writes, "-@write")
	unless(rights.May&access.Script != 0, "-@scripting")
	unless(rights.May&access.Scan != 0, "-scan", "-keys", "-randomkey", "-flushall", "-flushdb")
	return rules
}

// allows reports whether rule is the only one for commands.
func (r *aclRules) allows(rule string) bool { return slices.Equal(r.Commands, []string{rule}) }

// change returns the operation that stores the rules.
func (r *aclRules) change() clusterop.SetUser {
	r.passwords.dropRepeated()
	a := r.Account
	a.Secrets = r.passwords.secrets()
	a.Rights = r.before
	if r.editsRights {
		a.Rights = r.rights()
	}
	return clusterop.SetUser{Account: a, Revoke: r.passwords.revoke, Drop: r.passwords.dropped}
}

// rights adds the abilities that the allowed commands need. Admin opens all keys, so only a user who has them anyway gets it.
func (r *aclRules) rights() access.Rights {
	rights := r.Rights
	everything := access.Grant{Read: true, Write: true}
	namesKeys := len(r.Keys)+len(r.Patterns) > 0 || slices.ContainsFunc(r.Grants, func(g access.Grant) bool { return g.Prefix != "" })
	if r.hadAllKeys && !namesKeys {
		rights.Grants = []access.Grant{everything}
	}
	if !rights.OwnChannels {
		rights.OwnChannels = true
		rights.Channels, rights.ChannelPatterns = channelsOfKeys(r.before)
	}
	rights.May &= access.Protect
	if !r.allows("-@all") {
		rights.May |= access.Scan | access.Script
	}
	if !slices.Contains(rights.Grants, everything) || rights.LimitsDatabases() {
		return rights
	}
	for _, name := range r.server.Catalog.FullNames() {
		q := r.server.Catalog.RequestFor(name)
		if q.Is(command.GrantsAdmin) && q.AllowedBy(r.Commands) {
			rights.May |= access.Admin
		}
	}
	switch {
	case !r.allows("+@all"):
		return rights
	case slices.Contains(rights.Channels, "*"):
		return access.Rights{Grants: rights.Grants, May: rights.May}
	}
	rights.Commands = nil // so it administers by every protocol
	return rights
}

// channelsOfKeys returns the channels of a user who has no rule for them. A channel has one right for both directions, so it leaves out
// the keys that the user may only read, or only write.
func channelsOfKeys(rights access.Rights) (channels, patterns []string) {
	if rights.May&access.Admin != 0 {
		return []string{"*"}, nil
	}
	names := func(grants []access.Grant, end string) (list []string) {
		for _, g := range grants {
			if g.Read && g.Write {
				list = append(list, g.Prefix+end)
			}
		}
		return list
	}
	return append(names(rights.Grants, "*"), names(rights.Keys, "")...), names(rights.Patterns, "")
}
