package placement

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/access"
)

// WithUser adds a user, or changes the one with this name. The user keeps the newest secrets of those before, unless they are
// revoked. If the cluster has users, one of them is always an administrator.
func (m Map) WithUser(a access.Account, revoke bool) (Map, error) {
	if err := a.Check(); err != nil {
		return m, refuse("user", "%v", err)
	}
	i, found := m.findUser(a.Name)
	if found && !revoke {
		all := slices.Concat(m.Users[i].Secrets, a.Secrets)
		a.Secrets = all[max(len(all)-access.MaxSecrets, 0):]
	}
	if !found && len(m.Users) >= access.MaxAccounts {
		return m, refuse("users", "are %d already, the limit", len(m.Users))
	}
	m.Users = put(m.Users, i, found, a)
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
