package replaced

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// Cluster is a cluster map, with the values that were replaced up to it.
//
// In its methods, since is the number of the last change that is known to be older than the edit of a node's configuration.
type Cluster struct {
	Map placement.Map
	Values
}

// Configure is the method of that name of a shard.Node.
type Configure func(ctx context.Context, decide func(Cluster) op.Op) (Cluster, error)

// Latest returns the cluster with all changes that were acknowledged before the call.
func (c Configure) Latest(ctx context.Context) (Cluster, error) {
	return c(ctx, func(Cluster) op.Op { return nil })
}

// OutdatesSetting reports whether a change would bring back a replaced value.
func (c Cluster) OutdatesSetting(change op.SetConfig, since uint64) bool {
	next, err := c.Map.WithSetting(change.Name, change.Value)
	if err != nil {
		return false // the change itself reports that
	}
	present := flagSettings(c.Map)
	for i, wanted := range flagSettings(next) {
		if wanted.name == change.Name && wanted != present[i] {
			return c.had(Name{Setting: change.Name}, wanted.digest(), since)
		}
	}
	return false
}

func (c Cluster) had(name Name, digest []byte, since uint64) bool {
	return slices.ContainsFunc(c.Values, func(v Value) bool {
		return v.Name == name && v.Number > since && slices.Equal(v.Digest, digest)
	})
}

// Password reports whether a secret was made of it.
type Password func(access.Secret) bool

// PlainPassword returns the password with a text. It adds the verifier of a matching secret to verifiers.
func PlainPassword(text string, verifiers *login.Verifiers) Password {
	return func(s access.Secret) bool { return verifiers.Matches(login.Secret(s), text) }
}

// HasPassword reports whether a password of a user is valid.
func (c Cluster) HasPassword(user string, password Password) bool {
	return slices.ContainsFunc(access.Find(c.Map.Users, user).Secrets, password)
}

// OutdatesPassword reports whether a password must not return. If a client has revoked it, that holds for a later edit too.
func (c Cluster) OutdatesPassword(user string, password Password, since uint64) bool {
	if c.HasPassword(user, password) {
		return false
	}
	for _, v := range slices.Backward(c.Values) {
		if v.User == user && slices.ContainsFunc(v.Revoked, password) {
			return v.ByLogin || v.Number > since
		}
	}
	return false
}

// OutdatesUser reports whether a user has a revoked password, or replaced rights and no new password. The zero Account removes the user.
func (c Cluster) OutdatesUser(name string, wanted access.Account, passwords []Password, since uint64) bool {
	switch {
	case slices.ContainsFunc(passwords, func(p Password) bool { return c.OutdatesPassword(name, p, since) }):
		return true
	case slices.ContainsFunc(passwords, func(p Password) bool { return !c.HasPassword(name, p) }):
		return false
	}
	return !wanted.Same(access.Find(c.Map.Users, name)) && c.had(Name{User: name}, accountDigest(wanted), since)
}
