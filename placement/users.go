package placement

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/compat"
)

const (
	maxUsers = 10_000
	// maxUserBytes keeps the users within a backup's clusterop.MaxConfig. It applies beyond access.MaxAccounts, where earlier releases ended.
	maxUserBytes = 6 << 20
)

// CheckUsers returns why the cluster has no room for these users in place of its own, or nil.
func (m Map) CheckUsers(users []access.Account) error {
	switch {
	case len(users) <= access.MaxAccounts:
		return nil
	case !compat.At(m.FeatureLevel).Tenants:
		return refuse("users", "are %d already, the limit", access.MaxAccounts)
	case len(users) > maxUsers:
		return refuse("users", "would be %d; the limit is %d", len(users), maxUsers)
	}
	size := 0
	for i := range users {
		size += accountBytes(&users[i])
	}
	if size > maxUserBytes {
		return refuse("users", "would take over %d MiB; remove some, or shorten their rules", maxUserBytes>>20)
	}
	return nil
}

// accountBytes is at least the size of an encoded account. It decides what an entry does, so it must not change.
func accountBytes(a *access.Account) int {
	const fieldNames, perSecret, perGrant, perWord = 220, 20, 24, 3
	size := fieldNames + len(a.Name) + perWord*len(a.Databases)
	for _, s := range a.Secrets {
		size += perSecret + len(s.Hash) + len(s.Salt)
	}
	for _, grants := range [][]access.Grant{a.Grants, a.Keys, a.Patterns} {
		for _, g := range grants {
			size += perGrant + len(g.Prefix)
		}
	}
	for _, words := range [][]string{a.Commands, a.Channels, a.ChannelPatterns} {
		for _, word := range words {
			size += perWord + len(word)
		}
	}
	return size
}

// checkAccount also refuses a name that an older node would refuse.
func (m Map) checkAccount(a access.Account) error {
	if err := a.Check(); err != nil {
		return refuse("user", "%v", err)
	}
	isNew := func(r rune) bool { return r == ':' || r > '~' }
	if strings.ContainsFunc(a.Name, isNew) && !compat.At(m.FeatureLevel).AnyUserName {
		return refuse("user", "the name %q must be ASCII without a colon, until you run ringraft cluster upgrade", a.Name)
	}
	return nil
}

// WithUser adds a user, or changes the one with this name. The user keeps the newest secrets of those before, unless they are
// revoked. If the cluster has users, one of them is always an administrator.
func (m Map) WithUser(a access.Account, revoke bool) (Map, error) {
	if err := m.checkAccount(a); err != nil {
		return m, err
	}
	i, found := m.findUser(a.Name)
	if found && !revoke {
		all := slices.Concat(m.Users[i].Secrets, a.Secrets)
		a.Secrets = all[max(len(all)-access.MaxSecrets, 0):]
	}
	users := put(m.Users, i, found, a)
	if err := m.CheckUsers(users); err != nil {
		return m, err
	}
	m.Users = users
	return m.withUsers()
}

// WithoutUser removes a user.
func (m Map) WithoutUser(name string) (Map, error) {
	i, found := m.findUser(name)
	if !found {
		return m, refuse("user", "%.64q does not exist", name)
	}
	m.Users = slices.Delete(slices.Clone(m.Users), i, i+1)
	return m.withUsers()
}

func (m Map) withUsers() (Map, error) {
	if !slices.ContainsFunc(m.Users, access.Account.Administers) {
		return m, refuse("user", "would leave the cluster without an administrator; add one first")
	}
	m.Epoch++
	return m, nil
}

func (m Map) findUser(name string) (int, bool) {
	return slices.BinarySearchFunc(m.Users, name, func(a access.Account, name string) int { return strings.Compare(a.Name, name) })
}
