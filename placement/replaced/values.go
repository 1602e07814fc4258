// Package replaced remembers the former values of a cluster's settings and users, so that a node's configuration does not bring them back.
//
// A node sees the edit of a flag only at its next start, which can be months later. If the cluster has had the flag's value in between,
// and has replaced it, the flag is outdated. See docs/decisions/0105-redis-server.md.
//
// # Invariants
//
//   - [Values] are replayed from the meta log, so what they record changes only with a feature level.
//   - [Cluster.Decide] is the only rule for settings, and [Cluster.OutdatesPassword] the only one for passwords.
//   - A remembered password that a client has revoked never returns by a flag or a directive.
package replaced

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

const (
	// maxPerName bounds the values of one setting or user. A starting node may compute a slow hash for each.
	maxPerName = 64
	// maxValues bounds all values. Those of settings and of the user default stay beyond it.
	maxValues = 2048
)

// DefaultUser is the user whose password the flag --requirepass sets.
const DefaultUser = "default"

// Name has either a setting or a user.
type Name struct {
	Setting string `codec:"setting,omitempty"`
	User    string `codec:"user,omitempty"`
}

// Value is what a setting or a user was before a change.
type Value struct {
	Name
	Number  uint64          `codec:"number"`             // of the change, from 1
	Digest  []byte          `codec:"digest"`             // of a setting's value, or of an account without its secrets
	Revoked []access.Secret `codec:"revoked,omitempty"`  // by the change
	ByLogin bool            `codec:"by_login,omitempty"` // a client has made the change, and not a node's configuration
}

// Values are ascending by number. They are part of the meta group's state. No method changes its receiver.
type Values []Value

// Last returns the number of the last change, or 0.
func (vs Values) Last() uint64 {
	if len(vs) == 0 {
		return 0
	}
	return vs[len(vs)-1].Number
}

// ChangedAfter reports whether a setting or user has had a change with a higher number.
func (vs Values) ChangedAfter(name Name, number uint64) bool {
	return slices.ContainsFunc(vs, func(v Value) bool { return v.Name == name && v.Number > number })
}

// WithSetting records the change of a setting, even to the same value, and its effects on other settings.
func (vs Values) WithSetting(name string, before, after placement.Map) Values {
	next := flagSettings(after)
	for i, old := range flagSettings(before) {
		if old.name == name || old != next[i] {
			vs = vs.with(Value{Name: Name{Setting: old.name}, Digest: old.digest()})
		}
	}
	return vs
}

// WithUser records the change of a user. A missing user is the zero Account.
func (vs Values) WithUser(name string, before, after access.Account, byLogin bool) Values {
	old := Value{Name: Name{User: name}, Digest: accountDigest(before), ByLogin: byLogin}
	if before.Name == "" && !vs.ChangedAfter(old.Name, 0) {
		return vs // thousands of new users must not displace the revoked passwords
	}
	for _, secret := range before.Secrets {
		if !hasSecret(after.Secrets, secret) {
			old.Revoked = append(old.Revoked, secret)
		}
	}
	return vs.with(old)
}

func (vs Values) with(added Value) Values {
	added.Number = vs.Last() + 1
	next := make(Values, 0, len(vs)+1)
	namesakes := 0
	for _, v := range vs {
		if v.Name == added.Name && len(v.Revoked) == 0 && slices.Equal(v.Digest, added.Digest) {
			continue
		}
		if v.Name == added.Name {
			namesakes++
		}
		next = append(next, v)
	}
	switch {
	case namesakes >= maxPerName:
		next = next.deleteOldest(func(v Value) bool { return v.Name == added.Name })
	case len(next) >= maxValues:
		next = next.deleteOldest(func(v Value) bool { return v.User != "" && v.User != DefaultUser })
	}
	return append(next, added)
}

func (vs Values) deleteOldest(matches func(Value) bool) Values {
	i := max(slices.IndexFunc(vs, matches), 0)
	return slices.Concat(vs[:i], vs[i+1:])
}

type setting struct {
	name  string
	value any
}

// flagSettings returns the settings that have a flag or a directive. It decides what an entry does, so a change needs a feature level.
func flagSettings(m placement.Map) []setting {
	maxMemory := m.Settings.MaxMemory
	if !m.Settings.Automatic { // max-bytes has replaced it
		maxMemory = 0
	}
	return []setting{
		{"maxmemory", maxMemory},
		{"maxmemory-policy", int(m.Settings.Policy())},
		{"databases", m.Settings.Databases},
		{"notify-keyspace-events", m.Settings.KeyEvents},
		{placement.ArchiveSetting, m.Archive.Location},
		{placement.ArchiveKeepSetting, m.Archive.KeepMillis},
		{placement.ArchiveMaxBytesSetting, m.Archive.MaxBytes},
		{placement.ArchiveRecipientSetting, m.Archive.Recipients},
		{placement.CompressSetting, m.Settings.Compress},
	}
}

func (s setting) digest() []byte { return digest(fmt.Append(nil, s.value)) }

func accountDigest(a access.Account) []byte {
	a.Secrets = nil
	return digest(op.EncodeDetail(a))
}

func digest(encoded []byte) []byte {
	sum := sha256.Sum256(encoded)
	return sum[:16]
}

func hasSecret(all []access.Secret, secret access.Secret) bool {
	return slices.ContainsFunc(all, func(s access.Secret) bool { return slices.Equal(s.Hash, secret.Hash) })
}
