package placement

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/rule"
)

// Configuration is the part of a cluster map that operators have chosen. Backups have it. See docs/decisions/0047-backups.md.
type Configuration struct {
	Settings Settings    `codec:"settings"`
	Rules    []rule.Rule `codec:"rules,omitempty"`
	Private  Private     `codec:"private"`
	// These depend on the nodes, so a restore only names them.
	Copies  int           `codec:"copies,omitempty"`
	Readers []ZoneReaders `codec:"readers,omitempty"`
}

// Private is the part of a configuration that [Map.Public] hides from clients.
type Private struct {
	Users   []access.Account `codec:"users,omitempty"` // with the hashes of their secrets
	Revoked []Certificate    `codec:"revoked,omitempty"`
	Pinned  [][]byte         `codec:"pinned,omitempty"`
}

// Configuration returns that of the map. Only administrators may get it.
func (m Map) Configuration() Configuration {
	return Configuration{
		Settings: m.Settings,
		Rules:    m.Rules,
		Private:  Private{Users: m.Users, Revoked: m.Revoked, Pinned: m.Pinned},
		Copies:   m.WantedCopies(),
		Readers:  m.Readers,
	}
}

// Check returns why a configuration from a file is not valid, or nil.
func (c Configuration) Check() error {
	_, _, err := Map{FeatureLevel: compat.Newest}.WithPrivate(c.Private, 0)
	return cmp.Or(c.Settings.check(), rulematch.CheckAll(c.Rules), err)
}

// WithPrivate adds the users, revoked certificates and pinned keys that the map lacks, and also returns them, without secrets. It changes
// no user, revokes no certificate of a node, and pins keys only up to the limit. now is in ms since the Unix epoch.
func (m Map) WithPrivate(p Private, now int64) (next Map, added Private, err error) {
	next, added.Users, err = m.withMissingUsers(p.Users)
	if err != nil {
		return m, Private{}, err
	}
	for _, c := range p.Revoked {
		same := func(other Certificate) bool { return other.Serial == c.Serial }
		if c.Ends < now || slices.ContainsFunc(next.Revoked, same) || slices.ContainsFunc(next.Used, same) {
			continue
		}
		if next, err = next.WithRevoked(c, now); err != nil {
			return m, Private{}, err
		}
		added.Revoked = append(added.Revoked, c)
	}
	for _, key := range p.Pinned {
		_, known := slices.BinarySearchFunc(next.Pinned, key, bytes.Compare)
		if known || len(next.Pinned) == MaxPinned {
			continue
		}
		if next, err = next.WithPinned(key, false); err != nil {
			return m, Private{}, err
		}
		added.Pinned = append(added.Pinned, key)
	}
	if m.Archive.AwaitsRestore && m.Restored != 0 { // the users are the last step of a restore, and can lock its client out
		next.Archive.AwaitsRestore = false
		next.Epoch++
	}
	next.Epoch = min(next.Epoch, m.Epoch+1) // it is one change
	return next, added, nil
}

// withMissingUsers lists administrators first. Of two users with one name, it takes the one that comes first there.
func (m Map) withMissingUsers(users []access.Account) (next Map, added []access.Account, err error) {
	next = m
	next.Users = slices.Clone(m.Users)
	taken := map[string]bool{}
	for _, administers := range []bool{true, false} {
		for _, a := range users {
			if _, known := m.findUser(a.Name); known || taken[a.Name] || a.Administers() != administers {
				continue
			}
			if err := m.checkAccount(a); err != nil {
				return m, nil, err
			}
			taken[a.Name] = true
			next.Users = append(next.Users, a)
			a.Secrets = nil
			added = append(added, a)
		}
	}
	if len(added) == 0 {
		return m, nil, nil
	}
	slices.SortFunc(next.Users, func(a, b access.Account) int { return cmp.Compare(a.Name, b.Name) })
	next, err = next.withUsers()
	return next, added, cmp.Or(err, m.CheckUsers(next.Users))
}
