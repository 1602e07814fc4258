package resp

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// ACL changes users in the words of Redis. Rights are simpler here: prefixes of keys that a user may read or write, and a few
// abilities. So a pattern must end with its only *, and there are categories of commands, but no single ones.

// aclRules are the rights of a user while they change.
type aclRules struct {
	access.Account
	reads, writes bool     // commands; keys are in Grants
	passwords     []string // the newest ones. Their hashes are slow, so they are computed at the end
	revoke        bool
}

var categories = map[string]func(r *aclRules, on bool){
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

// apply changes the rules by one word of ACL SETUSER. It returns what is wrong, or "".
func (r *aclRules) apply(word string) string {
	rest := word[min(1, len(word)):]
	switch {
	case word == "on", word == "off":
		r.Off = word == "off"
	case word == "reset":
		*r = aclRules{Account: access.Account{Name: r.Name, Off: true}, revoke: true}
	case word == "resetpass":
		r.revoke, r.passwords = true, nil
	case word == "resetkeys":
		r.Grants = nil
	case word == "allkeys":
		return r.apply("~*")
	case word == "allcommands":
		return r.apply("+@all")
	case word == "nocommands":
		return r.apply("-@all")
	case word == "nopass":
		return "a user needs a secret"
	case strings.HasPrefix(word, ">"):
		if len(rest) < access.MinPassword || len(rest) > access.MaxPassword {
			return "a password has 12 to 512 bytes; ACL GENPASS makes a secret"
		}
		r.passwords = append(r.passwords[max(0, len(r.passwords)+1-access.MaxSecrets):], rest)
	case strings.HasPrefix(word, "~"):
		return r.grant(rest, true, true)
	case strings.HasPrefix(word, "%"):
		flags, pattern, found := strings.Cut(rest, "~")
		flags = strings.ToUpper(flags)
		if !found || flags != "R" && flags != "W" && flags != "RW" && flags != "WR" {
			return "a key pattern begins with ~, %R~, %W~ or %RW~"
		}
		return r.grant(pattern, strings.Contains(flags, "R"), strings.Contains(flags, "W"))
	case strings.HasPrefix(word, "+@"), strings.HasPrefix(word, "-@"):
		change := categories[strings.ToLower(rest[1:])]
		if change == nil {
			return "see ACL CAT for the categories"
		}
		change(r, word[0] == '+')
	default:
		return "there are on, off, >password, resetpass, ~prefix*, %R~prefix*, %W~prefix*, resetkeys, +@category, -@category and reset"
	}
	return ""
}

func (r *aclRules) grant(pattern string, reads, writes bool) string {
	prefix, all := strings.CutSuffix(pattern, "*")
	if !all || strings.ContainsAny(prefix, `*?[\`) {
		return "a key pattern must be a prefix and one *, such as ~app:*"
	}
	i := slices.IndexFunc(r.Grants, func(g access.Grant) bool { return g.Prefix == prefix })
	switch {
	case i < 0 && len(r.Grants) == access.MaxGrants:
		return "a user has " + strconv.Itoa(access.MaxGrants) + " patterns at most"
	case i < 0:
		r.Grants, i = append(r.Grants, access.Grant{Prefix: prefix}), len(r.Grants)
	}
	r.Grants[i].Read, r.Grants[i].Write = r.Grants[i].Read || reads, r.Grants[i].Write || writes
	return ""
}

// rulesOf returns the rules of an account. What its commands may do shows in its keys.
func rulesOf(a access.Account) aclRules {
	r := aclRules{Account: a}
	r.Grants = slices.Clone(a.Grants)
	for _, g := range a.Grants {
		r.reads, r.writes = r.reads || g.Read, r.writes || g.Write
	}
	return r
}

// account returns the user with these rules.
func (r *aclRules) account() access.Account {
	a := r.Account
	a.Secrets, a.Grants = nil, slices.Clone(r.Grants)
	for _, password := range r.passwords {
		a.Secrets = append(a.Secrets, access.KeepSecret(password))
	}
	for i := range a.Grants {
		a.Grants[i].Read = a.Grants[i].Read && r.reads
		a.Grants[i].Write = a.Grants[i].Write && r.writes
	}
	return a
}

func (c *conn) accounts() ([]access.Account, error) {
	ctx, cancel := c.limited()
	defer cancel()
	res := c.do(ctx, op.ListUsers{})
	if res.Err != nil {
		return nil, wire.ErrorOf(res.Err)
	}
	var all []access.Account
	return all, op.DecodeDetail(res.Detail, &all)
}

func aclSetUser(c *conn, q command.Request, r *wire.Reply) error {
	name := string(q.Args[1])
	change := func(old access.Account) (op.SetUser, error) {
		rules := rulesOf(old)
		if old.Name == "" {
			rules.Name, rules.Off = name, true
		}
		for _, word := range q.Args[2:] {
			if wrong := rules.apply(string(word)); wrong != "" {
				return op.SetUser{}, wire.Error("ERR Error in ACL SETUSER modifier '" + string(word[:min(len(word), 64)]) + "': " + wrong)
			}
		}
		return op.SetUser{Account: rules.account(), Revoke: rules.revoke}, nil
	}
	ctx, cancel := c.limited()
	defer cancel()
	r.OK()
	return caller.ChangeUser(name, change, func(o op.Op) (op.Result, error) {
		res := c.do(ctx, o)
		return res, wire.ResultError(res)
	})
}

func aclDelUser(c *conn, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited() // one time limit for all
	defer cancel()
	for _, name := range q.Args[1:] {
		if err := wire.ResultError(c.do(ctx, op.SetUser{Account: access.Account{Name: string(name)}, Remove: true})); err != nil {
			return err
		}
	}
	r.Integer(int64(len(q.Args) - 1))
	return nil
}

// aclList answers with a text for each user.
func aclList(describe func(access.Account) string) handler {
	return func(c *conn, _ command.Request, r *wire.Reply) error {
		all, err := c.accounts()
		r.Array(len(all))
		for _, a := range all {
			r.Text(describe(a))
		}
		return err
	}
}

// describeUser returns the words of ACL SETUSER that make the user, without secrets.
func describeUser(a access.Account) string {
	words := []string{"user", a.Name, "on"}
	if a.Off {
		words[2] = "off"
	}
	rules := rulesOf(a)
	for _, g := range a.Grants {
		flags := map[[2]bool]string{{true, true}: "~", {true, false}: "%R~", {false, true}: "%W~"}[[2]bool{g.Read, g.Write}]
		if flags != "" {
			words = append(words, flags+g.Prefix+"*")
		}
	}
	words = append(words, "-@all")
	for _, c := range []struct {
		name string
		has  bool
	}{{"read", rules.reads}, {"write", rules.writes}, {"keyspace", a.May&access.Scan != 0}, {"scripting", a.May&access.Script != 0}, {"admin", a.May&access.Admin != 0}} {
		if c.has {
			words = append(words, "+@"+c.name)
		}
	}
	return strings.Join(words, " ")
}

func aclGenPass(_ *conn, _ command.Request, r *wire.Reply) error {
	text, _ := access.NewSecret()
	r.Text(text)
	return nil
}

func aclWhoAmI(c *conn, _ command.Request, r *wire.Reply) error {
	r.Text(cmp.Or(c.session.User.Name(), defaultUser))
	return nil
}

func aclCategories(_ *conn, q command.Request, r *wire.Reply) error {
	if len(q.Args) > 1 {
		return wire.Error("ERR ACL CAT lists the categories only")
	}
	r.Array(len(categories))
	r.Texts(slices.Sorted(maps.Keys(categories))...)
	return nil
}
