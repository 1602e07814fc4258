package admin

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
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
	hadAllKeys    bool // as an administrator, without a grant
	passwords     passwordRules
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
		r.passwords.reset()
	case lower == "resetpass", lower == "nopass":
		r.passwords.reset()
		r.NoPass = lower == "nopass"
		r.exact = r.exact || r.NoPass
	case lower == "resetkeys":
		r.Grants = nil
		r.Keys = nil
		r.Patterns = nil
		r.hadAllKeys = false
	case lower == "resetchannels":
		r.Channels, r.OwnChannels, r.exact = nil, true, true
		r.ChannelPatterns = nil
	case lower == "alldbs", lower == "resetdbs":
		r.setDatabases(lower == "resetdbs", nil)
	case strings.HasPrefix(lower, "db="):
		return r.parseDatabases(lower[len("db="):])
	case isSelectRule(lower):
		return r.addSelect(lower)
	case lower == "sanitize-payload", lower == "skip-sanitize-payload", lower == "clearselectors": // nothing here depends on them
	case strings.HasPrefix(word, ">"), strings.HasPrefix(word, "#"):
		r.NoPass = false
		return r.passwords.add(word)
	case strings.HasPrefix(word, "<"), strings.HasPrefix(word, "!"):
		return r.passwords.remove(word)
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
	case strings.HasPrefix(word, "("):
		return "selectors are not supported; make a user for each"
	default:
		return "Syntax error"
	}
	return ""
}

// isGlob reports whether a pattern is more than a name, or a prefix and one *.
func isGlob(pattern string) bool {
	return strings.ContainsAny(strings.TrimSuffix(pattern, "*"), `*?[\`)
}

func (r *aclRules) addChannel(pattern string) string {
	channels := &r.Channels
	if isGlob(pattern) {
		channels = &r.ChannelPatterns
	}
	switch {
	case slices.Contains(*channels, pattern):
	case len(*channels) == access.MaxGrants:
		return "a user has " + strconv.Itoa(access.MaxGrants) + " channel patterns at most"
	default:
		*channels = append(*channels, pattern)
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
	case !category && !r.server.Catalog.Has(name) && !isMissing(name) && !isOfSentinel(name):
		return "Unknown command or category name in ACL"
	default:
		r.exact = true
	}
	r.appendCommand(rule)
	return ""
}

// sentinelSubcommands are those of Redis Sentinel and Valkey. The Sentinel port has the same users as this one.
const sentinelSubcommands = `ckquorum config debug failover flushconfig get-master-addr-by-name get-primary-addr-by-name help info-cache
	is-master-down-by-addr is-primary-down-by-addr master masters monitor myid pending-scripts primaries primary remove replicas reset
	sentinels set simulate-failure slaves`

func isOfSentinel(fullName string) bool {
	name, subcommand, both := strings.Cut(fullName, "|")
	return name == "sentinel" && (!both || slices.Contains(strings.Fields(sentinelSubcommands), subcommand))
}

// appendCommand removes the rules that a new one replaces. Those in front of a selectRule stay, or ACL LIST would not reproduce it.
func (r *aclRules) appendCommand(rule string) {
	if rule[1:] == "@all" {
		r.Commands = nil
	}
	kept := max(0, slices.IndexFunc(r.Commands, isSelectRule))
	later := slices.DeleteFunc(r.Commands[kept:], func(old string) bool { return old[1:] == rule[1:] })
	r.Commands = append(r.Commands[:kept+len(later)], rule)
	if slices.ContainsFunc(r.Commands, isSelectRule) && r.selectsAny() {
		r.removeSelects()
	}
}

func (r *aclRules) grant(pattern string, reads, writes bool) string {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	grants := &r.Grants
	switch {
	case pattern == "":
		return "a key pattern must not be empty"
	case isGlob(pattern):
		grants = &r.Patterns
		prefix = pattern
		r.exact = true
	case !isPrefix:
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
	r.Patterns = slices.Clone(a.Patterns)
	r.ChannelPatterns = slices.Clone(a.ChannelPatterns)
	if len(a.Commands) > 0 {
		a.Commands = nil
		r.exact = a.HasRules() || !r.allows("-@all") // else it only keeps its grants, see account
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

// change returns the operation that stores the rules, for a cluster at a feature level.
func (r *aclRules) change(level uint64) op.SetUser {
	if compat.At(level).Tenants {
		r.passwords.dropRepeated()
	}
	return op.SetUser{Account: r.account(level), Revoke: r.passwords.revoke, Drop: r.passwords.dropped}
}

// account returns the user with these rules, for a cluster at a feature level.
func (r *aclRules) account(level uint64) access.Account {
	a := r.Account
	a.Secrets = r.passwords.secrets()
	a.Grants = slices.Clone(r.Grants)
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
	if r.hadAllKeys && len(r.Keys)+len(r.Patterns) == 0 && !slices.ContainsFunc(r.Grants, func(g access.Grant) bool { return g.Prefix != "" }) {
		rights.Grants = []access.Grant{everything}
	}
	if rights.May &= access.Protect; !r.allows("-@all") {
		rights.May |= access.Scan | access.Script
	}
	if !slices.Contains(rights.Grants, everything) || rights.LimitsDatabases() {
		return rights
	}
	for _, name := range []string{"acl|setuser", "acl|getuser", "acl|deluser", "acl|list", "acl|users", "acl|load", "acl|dryrun", "config|set"} {
		if r.server.Catalog.RequestFor(name).AllowedBy(r.Commands) {
			rights.May |= access.Admin
		}
	}
	if r.allows("+@all") && (!r.OwnChannels || slices.Contains(r.Channels, "*")) { // an ordinary administrator
		return access.Rights{Grants: rights.Grants, May: rights.May}
	}
	return rights
}
