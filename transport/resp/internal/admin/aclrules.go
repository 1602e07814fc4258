package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// This file turns the words of ACL SETUSER into an account. See docs/decisions/0093-acl-rules.md.
//
// Key prefixes and abilityCategories alone make an ordinary user, for all protocols. Any other rule makes the rights exact: the account
// keeps the rules for commands, and they mean what they do in Redis.

// aclRules are the rights of a user while they change.
type aclRules struct {
	access.Account
	server        *Server // knows the commands
	reads, writes bool    // commands; keys are in Grants
	exact         bool
	hadAllKeys    bool     // as an administrator, without a grant
	passwords     []string // the newest ones, with > or #. Their hashes are slow, so they are computed at the end
	revoke        bool
}

// abilityCategories are the categories that stand for rights on all protocols.
var abilityCategories = map[string]func(r *aclRules, on bool){
	"read":      func(r *aclRules, on bool) { r.reads = on },
	"write":     func(r *aclRules, on bool) { r.writes = on },
	"keyspace":  func(r *aclRules, on bool) { r.set(access.Scan, on) },
	"scripting": func(r *aclRules, on bool) { r.set(access.Script, on) },
	"dangerous": func(r *aclRules, on bool) { r.set(access.Admin, on) },
	"admin":     func(r *aclRules, on bool) { r.set(access.Admin, on) },
	"all": func(r *aclRules, on bool) {
		r.reads, r.writes = on, on
		r.set(access.Scan|access.Script|access.Protect|access.Admin, on)
	},
}

func (r *aclRules) set(a access.Ability, on bool) {
	r.May &^= a
	if on {
		r.May |= a
	}
}

var ruleAliases = map[string]string{"allkeys": "~*", "allchannels": "&*", "allcommands": "+@all", "nocommands": "-@all"}

// apply changes the rules by one word of ACL SETUSER. It returns what is wrong, or "".
func (r *aclRules) apply(word string) string {
	rest := word[min(1, len(word)):]
	switch lower := strings.ToLower(word); {
	case ruleAliases[lower] != "":
		return r.apply(ruleAliases[lower])
	case lower == "on", lower == "off":
		r.Off = lower == "off"
	case lower == "reset":
		*r = r.server.rulesOf(access.Account{Name: r.Name, Off: true})
		r.revoke = true
	case lower == "resetpass", lower == "nopass":
		r.revoke, r.passwords, r.NoPass = true, nil, lower == "nopass"
		r.exact = r.exact || r.NoPass
	case lower == "resetkeys":
		r.Grants = nil
		r.Keys = nil
		r.hadAllKeys = false
	case lower == "resetchannels":
		r.Channels, r.OwnChannels, r.exact = nil, true, true
	case lower == "sanitize-payload", lower == "skip-sanitize-payload", lower == "clearselectors": // nothing here depends on them
	case strings.HasPrefix(word, ">"), strings.HasPrefix(word, "#"):
		return r.addPassword(word)
	case strings.HasPrefix(word, "&"):
		return r.addChannel(rest)
	case strings.HasPrefix(word, "~"):
		return r.grant(rest, true, true)
	case strings.HasPrefix(word, "%"):
		flags, pattern, found := strings.Cut(rest, "~")
		flags = strings.ToUpper(flags)
		if !found || flags != "R" && flags != "W" && flags != "RW" && flags != "WR" {
			return "a key pattern begins with ~, %R~, %W~ or %RW~"
		}
		return r.grant(pattern, strings.Contains(flags, "R"), strings.Contains(flags, "W"))
	case strings.HasPrefix(word, "+"), strings.HasPrefix(word, "-"):
		return r.addCommand(lower)
	default:
		return "there are on, off, >password, #hash, nopass, resetpass, ~prefix*, %R~prefix*, %W~prefix*, ~key, resetkeys, &channel, &prefix*, " +
			"resetchannels, +command, -command, +@category, -@category and reset"
	}
	return ""
}

func (r *aclRules) addPassword(word string) string {
	switch hash, err := hex.DecodeString(word[1:]); {
	case word[0] == '#' && (err != nil || len(hash) != sha256.Size):
		return "a hash has 64 hexadecimal digits"
	case len(word[1:]) < access.MinPassword || len(word[1:]) > access.MaxPassword:
		return "a password has 12 to 512 bytes; ACL GENPASS makes a secret"
	}
	r.passwords, r.NoPass = append(r.passwords[max(0, len(r.passwords)+1-access.MaxSecrets):], word), false
	return ""
}

func (r *aclRules) addChannel(pattern string) string {
	switch {
	case strings.ContainsAny(strings.TrimSuffix(pattern, "*"), `*?[\`):
		return "a channel pattern must be a name, or a prefix and one *, such as &news:*"
	case slices.Contains(r.Channels, pattern):
	case len(r.Channels) == access.MaxGrants:
		return "a user has " + strconv.Itoa(access.MaxGrants) + " channel patterns at most"
	default:
		r.Channels = append(r.Channels, pattern)
	}
	r.OwnChannels, r.exact = true, true
	return ""
}

func (r *aclRules) addCommand(rule string) string {
	switch name, category := strings.CutPrefix(rule[1:], "@"); {
	case category && abilityCategories[name] != nil:
		abilityCategories[name](r, rule[0] == '+')
	case category && !slices.Contains(command.Categories(), name):
		return "see ACL CAT for the categories"
	case !category && !r.server.Catalog.Has(name) && !isMissing(name):
		return "Unknown command or category name in ACL"
	default:
		r.exact = true
	}
	r.Commands = append(slices.DeleteFunc(r.Commands, func(old string) bool { return old[1:] == rule[1:] || rule[1:] == "@all" }), rule)
	return ""
}

func (r *aclRules) grant(pattern string, reads, writes bool) string {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	if pattern == "" || strings.ContainsAny(prefix, `*?[\`) {
		return "a key pattern must be a key, or a prefix and one *, such as ~app:*"
	}
	grants := &r.Grants
	if !isPrefix {
		grants = &r.Keys
		r.exact = true
	}
	i := slices.IndexFunc(*grants, func(g access.Grant) bool { return g.Prefix == prefix })
	switch {
	case i < 0 && len(*grants) == access.MaxGrants:
		return "a user has " + strconv.Itoa(access.MaxGrants) + " patterns at most"
	case i < 0:
		i = len(*grants)
		*grants = append(*grants, access.Grant{Prefix: prefix})
	}
	g := &(*grants)[i]
	g.Read = g.Read || reads
	g.Write = g.Write || writes
	return ""
}

// rulesOf returns the rules of an account.
func (s *Server) rulesOf(a access.Account) aclRules {
	r := aclRules{Account: a, server: s, exact: a.HasRules()}
	r.Grants, r.Channels, r.Commands = slices.Clone(a.Grants), slices.Clone(a.Channels), slices.Clone(a.Commands)
	r.Keys = slices.Clone(a.Keys)
	if len(a.Commands) > 0 {
		r.exact = a.NoPass || a.OwnChannels || len(a.Keys) > 0 || !r.allows("-@all") // else it only keeps its grants, see account
		return r
	}
	for _, g := range a.Grants { // what its commands may do shows in its keys
		r.reads, r.writes = r.reads || g.Read, r.writes || g.Write
	}
	r.Commands, r.hadAllKeys = r.ordinaryCommands(), a.May&access.Admin != 0
	return r
}

// allows reports whether rule is the only one for commands.
func (r *aclRules) allows(rule string) bool { return slices.Equal(r.Commands, []string{rule}) }

// ordinaryCommands returns rules for what an ordinary user may do.
func (r *aclRules) ordinaryCommands() []string {
	switch {
	case r.May&access.Admin != 0:
		return []string{"+@all"}
	case !r.reads && !r.writes && r.May == 0:
		return []string{"-@all"}
	}
	rules := []string{"+@all", "-@admin"}
	unless := func(has bool, more ...string) {
		if !has {
			rules = append(rules, more...)
		}
	}
	unless(r.reads, "-@read")
	unless(r.writes, "-@write")
	unless(r.May&access.Script != 0, "-@scripting")
	unless(r.May&access.Scan != 0, "-scan", "-keys", "-randomkey", "-flushall", "-flushdb")
	return rules
}

// account returns the user with these rules, for a cluster at a feature level.
func (r *aclRules) account(level uint64) access.Account {
	a := r.Account
	a.Secrets, a.Grants = nil, slices.Clone(r.Grants)
	for _, word := range r.passwords {
		if hash, _ := hex.DecodeString(word[1:]); word[0] == '#' {
			a.Secrets = append(a.Secrets, access.Secret{Hash: hash})
		} else {
			a.Secrets = append(a.Secrets, access.KeepSecret(word[1:]))
		}
	}
	switch {
	case r.exact:
		a.Rights = r.exactRights()
	case r.allows("-@all") && len(a.Grants) > 0 && compat.At(level).LikeRedis: // its commands may come with the next ACL SETUSER
	default:
		a.Commands = nil
		for i := range a.Grants {
			a.Grants[i].Read = a.Grants[i].Read && r.reads
			a.Grants[i].Write = a.Grants[i].Write && r.writes
		}
	}
	return a
}

// exactRights adds the abilities that the allowed commands need. Admin opens all keys, so only a user who has them anyway gets it.
func (r *aclRules) exactRights() access.Rights {
	rights, everything := r.Rights, access.Grant{Read: true, Write: true}
	if r.hadAllKeys && len(r.Keys) == 0 && !slices.ContainsFunc(r.Grants, func(g access.Grant) bool { return g.Prefix != "" }) {
		rights.Grants = []access.Grant{everything}
	}
	if rights.May &= access.Protect; !r.allows("-@all") {
		rights.May |= access.Scan | access.Script
	}
	if !slices.Contains(rights.Grants, everything) {
		return rights
	}
	for _, name := range []string{"acl|setuser", "acl|getuser", "acl|deluser", "acl|list", "acl|users", "config|set"} {
		if r.server.Catalog.RequestFor(name).AllowedBy(r.Commands) {
			rights.May |= access.Admin
		}
	}
	if r.allows("+@all") && (!r.OwnChannels || slices.Contains(r.Channels, "*")) { // an ordinary administrator
		return access.Rights{Grants: rights.Grants, May: rights.May}
	}
	return rights
}
