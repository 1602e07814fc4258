package replaced

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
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

// Wish is the value that a flag or a directive has for a setting, at a start of its node.
type Wish struct {
	clusterop.SetConfig
	Edited bool   // it differs from the node's last start
	Since  uint64 // see Cluster
	Fills  bool   // it also applies without an edit, unless somebody has changed the setting
}

// Verdict is what becomes of a [Wish].
type Verdict int

const (
	Granted    Verdict = iota // the cluster has the value
	Due                       // the cluster should get it
	Overridden                // the cluster keeps its own value
)

// Decide is the one rule for all flags and directives of settings. The error says why the cluster would refuse the value.
func (c Cluster) Decide(w Wish) (Verdict, error) {
	next, err := c.Map.WithSetting(w.Name, w.Value)
	switch {
	case err != nil:
		return Overridden, err
	case next.Epoch == c.Map.Epoch:
		return Granted, nil
	case w.Edited && !c.outdates(w, next), w.Fills && !c.ChangedAfter(Name{Setting: w.Name}, 0):
		return Due, nil
	}
	return Overridden, nil
}

// outdates reports whether the map with a wish brings back a replaced value.
func (c Cluster) outdates(w Wish, next placement.Map) bool {
	present := flagSettings(c.Map)
	for i, wanted := range flagSettings(next) {
		if wanted.name == w.Name && wanted != present[i] {
			return c.had(Name{Setting: w.Name}, wanted.digest(), w.Since)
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
