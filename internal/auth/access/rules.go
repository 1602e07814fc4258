package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/glob"
)

// The rights that come from the rules of Redis's ACL. See docs/decisions/0093-acl-rules.md.

// Bounds of these rules.
const (
	MaxCommandRules = 512
	maxCommandRule  = 64  // bytes
	maxChannel      = 256 // bytes
)

// HasRules reports whether the account has something that only these rules can say.
func (a Account) HasRules() bool {
	return a.NoPass || a.OwnChannels || len(a.Channels) > 0 || len(a.Commands) > 0 || len(a.Keys) > 0 ||
		len(a.Patterns) > 0 || len(a.ChannelPatterns) > 0 || a.OwnDatabases
}

func (a Account) checkRules() error {
	switch {
	case len(a.Commands) > MaxCommandRules:
		return fmt.Errorf("%d rules for commands are over the limit, %d", len(a.Commands), MaxCommandRules)
	case len(a.Keys) > MaxGrants:
		return fmt.Errorf("%d single keys are over the limit, %d", len(a.Keys), MaxGrants)
	case slices.ContainsFunc(a.Keys, func(g Grant) bool { return g.Prefix == "" }): // it would stand for all keys
		return errors.New("a single key must not be empty")
	case len(a.Channels) > MaxGrants:
		return fmt.Errorf("%d channels are over the limit, %d", len(a.Channels), MaxGrants)
	case len(a.Patterns) > MaxGrants || len(a.ChannelPatterns) > MaxGrants:
		return fmt.Errorf("the patterns are over the limit, %d for keys and as many for channels", MaxGrants)
	case slices.ContainsFunc(slices.Concat(a.Channels, a.ChannelPatterns), func(channel string) bool { return len(channel) > maxChannel }):
		return fmt.Errorf("a channel is over the limit, %d bytes", maxChannel)
	}
	for _, rule := range a.Commands {
		if len(rule) < 2 || len(rule) > maxCommandRule || rule[0] != '+' && rule[0] != '-' || rule != strings.ToLower(rule) {
			return fmt.Errorf("the rule %.80q must be + or -, and a command or @category in lower case", rule)
		}
	}
	return nil
}

// ForRedis returns the user for a front that enforces [User.Commands]. If there are any, u itself may do only their [Equivalent]: other
// protocols have no such commands, and would bypass the rules.
func (u *User) ForRedis() *User { return cmp.Or(u.redis, u) }

// OnlyRedis reports whether u may do nothing, because its rules have no equivalent.
func (u *User) OnlyRedis() bool { return u.current() == onlyRedis }

// Commands returns the user's rules for commands, see [Rights]. Do not change them.
func (u *User) Commands() []string { return u.current().Commands }

// Publishes reports whether the user may send to a channel.
func (u *User) Publishes(channel []byte) bool { return u.hasChannel(channel, writing) }

// Subscribes reports whether the user may listen to a channel.
func (u *User) Subscribes(channel []byte) bool { return u.hasChannel(channel, reading) }

// SubscribesAll reports whether the user may listen to all channels with a prefix.
func (u *User) SubscribesAll(prefix []byte) bool {
	r := u.current()
	switch {
	case !r.hasDatabaseOf(prefix):
		return false
	case !r.OwnChannels:
		return r.grantsPrefix(prefix, reading)
	}
	return slices.ContainsFunc(r.Channels, func(pattern string) bool { return coversPrefix(pattern, prefix) })
}

// SubscribesPattern reports whether the user may listen to a pattern. Under rules for channels, it must be one of those, as in Redis.
// Otherwise it must lie under one of the user's prefixes. See also [User.SkipsChannel].
func (u *User) SubscribesPattern(pattern []byte) bool {
	r := u.current()
	if !r.OwnChannels || slices.Contains(r.Channels, "*") {
		return u.SubscribesAll(glob.LiteralPrefix(pattern))
	}
	isOwn := slices.Contains(r.ChannelPatterns, string(pattern)) || slices.Contains(r.Channels, string(pattern))
	return isOwn || r.hasLoosePatterns() && u.SubscribesAll(glob.LiteralPrefix(pattern))
}

// LoosenPatterns lifts the limits of [User.SubscribesPattern] and [User.JoinsPatterns]. That holds below feature level 61, so that the update
// of a node locks nobody out.
func (d *Directory) LoosenPatterns(loose bool) { d.loosePatterns.Store(loose) }

func (r *rights) hasLoosePatterns() bool { return r.loosePatterns != nil && r.loosePatterns.Load() }

func (u *User) hasChannel(name []byte, how use) bool {
	r := u.current()
	return r.hasDatabaseOf(name) && r.grantsChannel(name, how)
}

func (r *rights) grantsChannel(name []byte, how use) bool {
	if !r.OwnChannels {
		return r.grantsName(name, how)
	}
	return slices.ContainsFunc(r.Channels, func(pattern string) bool { return string(name) == pattern || coversPrefix(pattern, name) }) ||
		slices.ContainsFunc(r.ChannelPatterns, func(pattern string) bool { return glob.Matches(pattern, name) })
}

func coversPrefix(channel string, prefix []byte) bool {
	start, open := strings.CutSuffix(channel, "*")
	return open && hasPrefix(prefix, start)
}

// WithoutSecret returns the user with a name if that needs no secret, or else Anybody.
func (d *Directory) WithoutSecret(name string) *User {
	d.mu.Lock()
	defer d.mu.Unlock()
	if a, _ := d.findLocked(name); a.NoPass && !a.Off {
		d.stale.noteLogin(name, Secret{})
		return d.userLocked(name)
	}
	return d.anybody
}
