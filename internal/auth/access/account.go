package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Account is a user as the cluster map has it. The zero rights are none.
type Account struct {
	Name    string   `codec:"name" json:"name"`
	Off     bool     `codec:"off,omitempty" json:"off,omitempty"`       // cannot log in, and may do nothing
	Secrets []Secret `codec:"secrets,omitempty" json:"-"`               // any of them is valid; the newest is the last
	NoPass  bool     `codec:"nopass,omitempty" json:"nopass,omitempty"` // any secret is valid
	Rights
	Limits
}

// Rights are what a user may do.
type Rights struct {
	Grants []Grant `codec:"grants,omitempty" json:"grants,omitempty"`
	May    Ability `codec:"may,omitempty" json:"-"`
	// Commands are rules of Redis's ACL, such as +@read and -keys. The last one that matches decides. For other protocols, see
	// [Equivalent].
	Commands []string `codec:"commands,omitempty" json:"commands,omitempty"`
	// Keys are grants for single keys: Prefix is the whole key. They come from rules of Redis's ACL, too.
	Keys []Grant `codec:"keys,omitempty" json:"keys,omitempty"`
	// Channels are names, or prefixes with a *. They count only with OwnChannels. Otherwise Grants also cover channels.
	Channels    []string `codec:"channels,omitempty" json:"channels,omitempty"`
	OwnChannels bool     `codec:"own_channels,omitempty" json:"own_channels,omitempty"`
	// Patterns and ChannelPatterns are like Keys and Channels, for the other glob patterns of Redis.
	Patterns        []Grant  `codec:"patterns,omitempty" json:"patterns,omitempty"`
	ChannelPatterns []string `codec:"channel_patterns,omitempty" json:"channel_patterns,omitempty"`
	// OwnDatabases limits the user to these Databases of Redis, and to that protocol. All grants then cover the names in them, without the
	// prefix of the database. Commands such as +select|5 do the same.
	Databases    []int `codec:"databases,omitempty" json:"databases,omitempty"`
	OwnDatabases bool  `codec:"own_databases,omitempty" json:"own_databases,omitempty"`
}

// Grant allows a user to use keys that start with a prefix, and locks and limits whose names do.
type Grant struct {
	Prefix string `codec:"prefix" json:"prefix"` // "" is all keys
	Read   bool   `codec:"read,omitempty" json:"read,omitempty"`
	Write  bool   `codec:"write,omitempty" json:"write,omitempty"`
}

// Ability is a set of rights that concern no single key.
type Ability uint64

// The abilities. Their numbers are in the cluster map.
const (
	Scan    Ability = 1 << iota // list keys that the user may read
	Script                      // run scripts
	Protect                     // store records that are never evicted
	Admin                       // all of that with all keys, and change the cluster, its settings and users
)

var abilityNames = []string{"scan", "script", "protect", "admin"}

// ParseAbilities returns the set of abilities with these names.
func ParseAbilities(names []string) (a Ability, err error) {
	for _, name := range names {
		i := slices.Index(abilityNames, name)
		if i < 0 {
			return 0, fmt.Errorf("%.40q is not an ability; choose from %s", name, strings.Join(abilityNames, ", "))
		}
		a |= 1 << i
	}
	return a, nil
}

// Names returns the names of the abilities.
func (a Ability) Names() (names []string) {
	for i, name := range abilityNames {
		if a&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// Bounds of accounts.
const (
	MaxAccounts = 1000 // below feature level 59; from then on, a cluster takes 10,000
	MaxGrants   = 64
	MaxSecrets  = 2
	maxName     = 64   // bytes
	maxPrefix   = 1024 // bytes
)

func isInvisible(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }

// Check returns what is wrong with an account, or nil.
func (a Account) Check() error {
	switch {
	case a.Name == "" || len(a.Name) > maxName || !utf8.ValidString(a.Name) || strings.ContainsFunc(a.Name, isInvisible):
		return fmt.Errorf("the name %.80q must have 1 to %d bytes of visible characters in UTF-8", a.Name, maxName)
	case len(a.Secrets) > MaxSecrets:
		return fmt.Errorf("%d secrets are over the limit, %d", len(a.Secrets), MaxSecrets)
	case len(a.Grants) > MaxGrants:
		return fmt.Errorf("%d prefixes are over the limit, %d", len(a.Grants), MaxGrants)
	case a.May&Admin != 0 && a.Limits != Limits{}:
		return errors.New("an administrator has no limits")
	}
	for _, g := range slices.Concat(a.Grants, a.Keys, a.Patterns) {
		if len(g.Prefix) > maxPrefix {
			return fmt.Errorf("a prefix of %d bytes is over the limit, %d", len(g.Prefix), maxPrefix)
		}
	}
	return cmp.Or(a.checkRules(), a.checkDatabases(), a.Limits.check())
}

// Same reports whether two accounts are equal, apart from their secrets.
func (a Account) Same(b Account) bool {
	return a.Name == b.Name && a.Off == b.Off && a.May == b.May && a.Limits == b.Limits && slices.Equal(a.Grants, b.Grants) &&
		a.NoPass == b.NoPass && a.OwnChannels == b.OwnChannels && slices.Equal(a.Channels, b.Channels) && slices.Equal(a.Commands, b.Commands) &&
		slices.Equal(a.Keys, b.Keys) && slices.Equal(a.Patterns, b.Patterns) && slices.Equal(a.ChannelPatterns, b.ChannelPatterns) &&
		a.OwnDatabases == b.OwnDatabases && slices.Equal(a.Databases, b.Databases)
}

// Find returns the account with a name, or the zero Account.
func Find(all []Account, name string) Account {
	if i := slices.IndexFunc(all, func(a Account) bool { return a.Name == name }); i >= 0 {
		return all[i]
	}
	return Account{}
}

// Administers reports whether the account can change users, by any protocol.
func (a Account) Administers() bool { return !a.Off && a.May&Admin != 0 && len(a.Commands) == 0 }

func hasPrefix(key []byte, prefix string) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}
