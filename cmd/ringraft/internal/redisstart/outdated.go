package redisstart

import (
	"crypto/sha256"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

// withoutOutdated leaves out the users whose lines would undo a later change, and logs them.
func (s *userSync) withoutOutdated(due []string, cluster replaced.Cluster, node startup.Node) (current []string) {
	for _, name := range due {
		if s.isOutdated(name, cluster, node) {
			s.log.Warn("a user of the configuration is not applied: the cluster has replaced its password or rules; change them with ACL SETUSER", "user", name)
			s.state.Users[name] = s.given()[name]
			continue
		}
		current = append(current, name)
	}
	return current
}

func (s *userSync) isOutdated(name string, cluster replaced.Cluster, node startup.Node) bool {
	if !cluster.ChangedAfter(replaced.Name{User: name}, 0) {
		return false
	}
	user := redisconf.OpenUser()
	i := slices.IndexFunc(s.users, func(u redisconf.User) bool { return u.Name == name })
	switch {
	case i >= 0:
		user = s.users[i]
	case name != redisconf.DefaultUser:
		return cluster.OutdatesUser(name, access.Account{}, nil, s.state.UsersSince)
	}
	account, err := node.AccountOf(startup.User{Name: name, Rules: user.Rules})
	if err != nil {
		return false // setUser reports it
	}
	var passwords []replaced.Password
	for _, secret := range account.Secrets {
		passwords = append(passwords, passwordOf(user, secret.Hash))
	}
	return cluster.OutdatesUser(name, account, passwords, s.state.UsersSince)
}

// passwordOf returns a user's password with a SHA-256. Only its text can match a salted secret.
func passwordOf(user redisconf.User, digest []byte) replaced.Password {
	for _, text := range user.Passwords {
		sum := sha256.Sum256([]byte(text))
		if slices.Equal(sum[:], digest) {
			return replaced.PlainPassword(text, login.NewVerifiers())
		}
	}
	return func(s access.Secret) bool { return slices.Equal(s.Hash, digest) }
}
