package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// The subcommands of ACL that show and change users. aclrules.go reads their rules.

// accounts returns the users in this node's cluster map, if the client may list them. Do not change them.
func (c *Client) accounts() ([]access.Account, error) {
	if err := opcodec.Forbids(clusterop.ListUsers{}, c.Session.User()); err != nil {
		return nil, wire.ErrorOf(err)
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	res := c.do(ctx, clusterop.ClusterMap{Epoch: c.Server.Cluster.Map().Epoch}) // it fails until the node has joined its cluster
	return c.Server.Cluster.Map().Users, wire.ResultError(res)
}

// findAccount is access.Find for the sorted users of a cluster map.
func findAccount(all []access.Account, name string) access.Account {
	i, found := slices.BinarySearchFunc(all, name, func(a access.Account, name string) int { return strings.Compare(a.Name, name) })
	if !found {
		return access.Account{}
	}
	return all[i]
}

// shownAccount returns the user with a name as Redis clients see it, or the zero Account.
func (c *Client) shownAccount(name string) (access.Account, error) {
	all, err := c.accounts()
	if len(all) == 0 {
		all = []access.Account{openAccount()}
	}
	return findAccount(all, name), err
}

func aclSetUser(c *Client, q command.Request, r *wire.Reply) error {
	name := string(q.Args[1])
	var rules aclRules
	change := func(old access.Account) (clusterop.SetUser, error) {
		m := c.Server.Cluster.Map()
		switch {
		case old.Name != "":
			rules = c.Server.rulesOf(old)
		case name == session.DefaultUser && len(m.Users) == 0:
			rules = c.Server.rulesOf(openAccount())
		default:
			rules = c.Server.newRules(name)
		}
		rules.passwords = passwordRules{verifiers: c.Server.Users.Verifiers(), stored: findAccount(m.Users, name).Secrets}
		for _, word := range q.Args[2:] {
			wrong := rules.apply(string(word))
			if wrong != "" {
				return clusterop.SetUser{}, wire.Error("ERR Error in ACL SETUSER modifier '" + string(word[:min(len(word), 128)]) + "': " + wrong)
			}
		}
		return rules.change(), nil
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	if err := c.changeUser(ctx, name, change); err != nil {
		return err
	}
	if slices.ContainsFunc(rules.passwords.added, password.isShort) {
		login.WarnOfShortPassword(c.Server.Logger, name)
	}
	r.OK()
	return nil
}

// changeUser answers the question for all users with the one that changes. Encoding thousands would cost more than the change.
func (c *Client) changeUser(ctx context.Context, name string, change func(access.Account) (clusterop.SetUser, error)) error {
	return caller.ChangeUser(name, change, func(o op.Op) (op.Result, error) {
		if o.Code() != op.CodeListUsers {
			res := c.do(ctx, o)
			return res, wire.ResultError(res)
		}
		all, err := c.accounts()
		account := findAccount(all, name)
		account.Secrets = nil
		return op.Result{Detail: op.EncodeDetail([]access.Account{account})}, err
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
	existing := slices.DeleteFunc(slices.Clone(all), func(a access.Account) bool { return !named(a.Name) })
	for _, a := range existing {
		res := c.do(ctx, clusterop.SetUser{Account: access.Account{Name: a.Name}, Remove: true})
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
	return a
}

// aclList answers with a text for each user.
func aclList(describe func(access.Account) string) Handler {
	return func(c *Client, _ command.Request, r *wire.Reply) error {
		all, err := c.accounts()
		if len(all) == 0 {
			all = []access.Account{openAccount()}
		}
		r.Array(len(all))
		for _, a := range all {
			r.Text(describe(a))
		}
		return err
	}
}

// aclGetUser shows no passwords: most hashes are salted, and none leaves the cluster.
func aclGetUser(c *Client, q command.Request, r *wire.Reply) error {
	a, err := c.shownAccount(string(q.Args[1]))
	if err != nil {
		return err
	}
	if a.Name == "" {
		r.Null()
		return nil
	}
	flags := append(flagWords(a), "sanitize-payload")
	databases := databaseWords(a)
	r.Dict(6 + len(databases))
	r.Text("flags")
	r.Set(len(flags))
	r.Texts(flags...)
	r.Text("passwords")
	r.Array(0)
	r.Texts("commands", strings.Join(commandWords(a), " "))
	r.Texts("keys", strings.Join(keyWords(a), " "))
	r.Texts("channels", strings.Join(channelWords(a), " "))
	for _, word := range databases {
		r.Texts("databases", word)
	}
	r.Text("selectors")
	r.Array(0)
	return nil
}

// aclGenPass takes a number of bits.
func aclGenPass(_ *Client, q command.Request, r *wire.Reply) error {
	bits, isNumber := int64(256), true
	if len(q.Args) > 1 {
		bits, isNumber = number.ParseInteger(q.Args[1])
	}
	switch {
	case !isNumber:
		return wire.ErrNotInteger
	case bits < 1 || bits > 4096:
		return wire.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
	}
	random := make([]byte, (bits+7)/8)
	_, _ = rand.Read(random) // never fails
	r.Text(hex.EncodeToString(random)[:(bits+3)/4])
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
		{Name: "whoami", Arity: 2, Summary: "Names the user of this connection.", Serve: aclWhoAmI},
		{Name: "genpass", Arity: -2, Summary: "Makes a random password.", Serve: aclGenPass},
		{Name: "cat", Arity: -2, Summary: "Lists the categories, or the commands in one.", Serve: aclCategories},
		{Name: "setuser", Arity: -3, ACL: "admin dangerous", Summary: "Applies rules to a user, who may be new.",
			Traits: command.Lasting | command.GrantsAdmin, Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: aclSetUser},
		{Name: "getuser", Arity: 3, ACL: "admin dangerous", Summary: "Shows the rules of one user.", Traits: command.GrantsAdmin, Serve: aclGetUser},
		{Name: "deluser", Arity: -3, ACL: "admin dangerous", Summary: "Removes users from the cluster.",
			Traits: command.Lasting | command.GrantsAdmin, Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: aclDelUser},
		{Name: "list", Arity: 2, ACL: "admin dangerous", Summary: "Shows each user as a line of rules.",
			Traits: command.GrantsAdmin, Serve: aclList(describeUser)},
		{Name: "users", Arity: 2, ACL: "admin dangerous", Summary: "Lists the names of all users.",
			Traits: command.GrantsAdmin, Serve: aclList(func(a access.Account) string { return a.Name })},
		{Name: "save", Arity: 2, ACL: "admin dangerous", Summary: "Writes all users to the ACL file.",
			Traits: command.ForAdmins, Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: aclSave},
		{Name: "load", Arity: 2, ACL: "admin dangerous", Summary: "Replaces all users by those in the ACL file.",
			Traits: command.Lasting | command.GrantsAdmin, Serve: aclLoad},
		{Name: "dryrun", Arity: -4, ACL: "admin dangerous", Summary: "Checks whether a user could run a command.",
			Traits: command.GrantsAdmin, Serve: aclDryRun},
		{Name: "log", Arity: -2, ACL: "admin dangerous", Summary: "Shows or clears this node's recent refusals.", Traits: command.ForAdmins, Serve: aclLog},
	}
}
