package admin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/session"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// The subcommands of ACL that show and change users. aclrules.go reads their rules.

func (c *Client) accounts() ([]access.Account, error) {
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	res := c.do(ctx, op.ListUsers{})
	if res.Err != nil {
		return nil, wire.ErrorOf(res.Err)
	}
	var all []access.Account
	return all, op.DecodeDetail(res.Detail, &all)
}

func aclSetUser(c *Client, q command.Request, r *wire.Reply) error {
	name := string(q.Args[1])
	change := func(old access.Account) (op.SetUser, error) {
		rules := c.Server.rulesOf(old)
		if old.Name == "" {
			rules.Name, rules.Off = name, true
		}
		for _, word := range q.Args[2:] {
			if wrong := rules.apply(string(word)); wrong != "" {
				return op.SetUser{}, wire.Error("ERR Error in ACL SETUSER modifier '" + string(word[:min(len(word), 64)]) + "': " + wrong)
			}
		}
		return op.SetUser{Account: rules.account(c.Server.Cluster.Map().FeatureLevel), Revoke: rules.revoke}, nil
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	r.OK()
	return caller.ChangeUser(name, change, func(o op.Op) (op.Result, error) {
		res := c.do(ctx, o)
		return res, wire.ResultError(res)
	})
}

// aclDelUser replies with the number of users that existed.
func aclDelUser(c *Client, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.Session.Time.Usual() // one time limit for all
	defer cancel()
	all, err := c.accounts()
	if err != nil {
		return err
	}
	named := func(name string) bool {
		return slices.ContainsFunc(q.Args[1:], func(arg []byte) bool { return string(arg) == name })
	}
	if len(all) == 0 && named(session.DefaultUser) {
		return wire.Error("ERR The 'default' user cannot be removed")
	}
	existing := slices.DeleteFunc(all, func(a access.Account) bool { return !named(a.Name) })
	for _, a := range existing {
		res := c.do(ctx, op.SetUser{Account: access.Account{Name: a.Name}, Remove: true})
		if res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
	}
	r.Integer(int64(len(existing)))
	return nil
}

// openAccount describes the clients of a cluster without users.
func openAccount() access.Account {
	a := access.Account{Name: session.DefaultUser, NoPass: true}
	a.May = access.Admin
	a.Grants = []access.Grant{{Read: true, Write: true}}
	a.Channels = []string{"*"}
	return a
}

// aclList answers with a text for each user.
func aclList(describe func(access.Account) string) Handler {
	return func(c *Client, _ command.Request, r *wire.Reply) error {
		all, err := c.accounts()
		if len(all) == 0 {
			all = append(all, openAccount())
		}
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
	if a.NoPass {
		words = append(words, "nopass")
	}
	reads, writes := false, false
	for _, g := range a.Grants {
		reads, writes = reads || g.Read, writes || g.Write
		flags := map[[2]bool]string{{true, true}: "~", {true, false}: "%R~", {false, true}: "%W~"}[[2]bool{g.Read, g.Write}]
		if flags != "" {
			words = append(words, flags+g.Prefix+"*")
		}
	}
	if a.OwnChannels {
		words = append(words, "resetchannels")
	}
	for _, channel := range a.Channels {
		words = append(words, "&"+channel)
	}
	switch {
	case len(a.Commands) > 0:
		return strings.Join(append(words, a.Commands...), " ")
	case a.NoPass && a.May&access.Admin != 0: // the words below would be read as exact rules
		return strings.Join(append(words, "+@all"), " ")
	}
	words = append(words, "-@all")
	for _, c := range []struct {
		name string
		has  bool
	}{{"read", reads}, {"write", writes}, {"keyspace", a.May&access.Scan != 0}, {"scripting", a.May&access.Script != 0}, {"admin", a.May&access.Admin != 0}} {
		if c.has {
			words = append(words, "+@"+c.name)
		}
	}
	return strings.Join(words, " ")
}

func aclGenPass(_ *Client, _ command.Request, r *wire.Reply) error {
	text, _ := access.NewSecret()
	r.Text(text)
	return nil
}

func aclWhoAmI(c *Client, _ command.Request, r *wire.Reply) error {
	r.Text(cmp.Or(c.Session.User().Name(), session.DefaultUser))
	return nil
}

// aclCategories lists the categories, or the commands in one.
func aclCategories(c *Client, q command.Request, r *wire.Reply) error {
	names := command.Categories()
	switch {
	case len(q.Args) > 2:
		return wire.ErrArity("acl|cat")
	case len(q.Args) == 2:
		category := strings.ToLower(wire.Excerpt(q.Args[1]))
		if !slices.Contains(names, category) {
			return wire.Error("ERR Unknown category '" + category + "'")
		}
		names = slices.DeleteFunc(c.Server.Catalog.FullNames(), func(name string) bool { return !c.Server.Catalog.RequestFor(name).In(category) })
	}
	r.Array(len(names))
	r.Texts(names...)
	return nil
}

// ACLCommands returns the subcommands of ACL.
func ACLCommands() []Subcommand {
	return []Subcommand{
		{"whoami", 2, aclWhoAmI},
		{"genpass", -2, aclGenPass},
		{"cat", -2, aclCategories},
		{"setuser", -3, aclSetUser},
		{"deluser", -3, aclDelUser},
		{"list", 2, aclList(describeUser)},
		{"users", 2, aclList(func(a access.Account) string { return a.Name })},
		{"log", -2, forAdmins(aclLog)},
	}
}
