package admin

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/transport/caller"
)

// ACL LOAD and ACL SAVE. Package redisstart reads the file, and decides which users change.

const errNoACLFile = wire.Error("ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER " +
	"command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.")

func aclSave(c *Client, _ command.Request, r *wire.Reply) error {
	r.OK()
	if c.Server.ACLFile == nil {
		return nil // each change was on disk before its own reply, and no restart undoes it
	}
	return c.useACLFile(c.Server.ACLFile.Save)
}

func aclLoad(c *Client, _ command.Request, r *wire.Reply) error {
	if _, err := c.accounts(); err != nil {
		return err
	}
	if c.Server.ACLFile == nil {
		return errNoACLFile
	}
	r.OK()
	if err := c.useACLFile(func(accounts []access.Account) error { return c.Server.ACLFile.Load(accounts, c.replaceUsers) }); err != nil {
		return err
	}
	if c.Session.User().Name() != "" || len(c.Server.Cluster.Map().Users) == 0 {
		return nil
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	return c.logInAsDefault(ctx)
}

func (c *Client) useACLFile(use func([]access.Account) error) error {
	if err := c.Server.Node.Starting(); err != nil {
		return wire.Error("LOADING " + err.Error())
	}
	if err := use(c.Server.Cluster.Map().Users); err != nil {
		return wire.Error("ERR " + err.Error())
	}
	return nil
}

// replaceUsers uses the rights of the node, since the client's own user may be among the changed ones.
func (c *Client) replaceUsers(users []startup.User, kept []access.Account) error {
	wanted, err := c.Server.accountsOf(users, kept)
	if err != nil {
		return fmt.Errorf("%w; no user was changed", err)
	}
	for _, change := range userChanges(c.Server.Cluster.Map().Users, wanted) {
		ctx, cancel := c.Session.Time.Usual()
		res := c.Server.Cluster.Do(ctx, change, caller.Options{User: access.System})
		cancel()
		if res.Err != nil {
			return fmt.Errorf("only a part of the file is applied, so repeat ACL LOAD: the user %s: %w", change.Account.Name, res.Err)
		}
	}
	return nil
}

// accountsOf returns all accounts that the cluster must have.
func (s *Server) accountsOf(users []startup.User, kept []access.Account) ([]access.Account, error) {
	accounts := slices.Clone(kept)
	for _, user := range users {
		account, err := s.AccountOf(user)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", user.Place, err)
		}
		accounts = append(accounts, account)
	}
	if !slices.ContainsFunc(accounts, access.Account.Administers) {
		accounts = append(accounts, access.Account{Name: startup.LockedAdmin, Rights: access.Rights{May: access.Admin}})
	}
	return accounts, s.Cluster.Map().CheckUsers(accounts)
}

// AccountOf returns the account for a line of a file. It does not quote a wrong rule, which may be a password without its >.
func (s *Server) AccountOf(user startup.User) (access.Account, error) {
	rules := s.newRules(user.Name)
	for _, word := range user.Rules {
		wrong := rules.apply(word)
		if wrong != "" {
			return access.Account{}, errors.New(wrong)
		}
	}
	change := rules.change()
	if err := change.Check(s.Cluster.Map().Limits()); err != nil {
		return access.Account{}, err
	}
	return change.Account, nil
}

// userChanges sets administrators first, since a cluster always needs one. Removals come next, and make room for the other users.
func userChanges(present, wanted []access.Account) []clusterop.SetUser {
	var administrators, removals, others []clusterop.SetUser
	names := map[string]bool{}
	for _, a := range wanted {
		names[a.Name] = true
		old := findAccount(present, a.Name)
		switch {
		case old.Same(a) && slices.EqualFunc(old.Secrets, a.Secrets, func(x, y access.Secret) bool { return slices.Equal(x.Hash, y.Hash) }):
		case a.Administers():
			administrators = append(administrators, clusterop.SetUser{Account: a, Revoke: true})
		default:
			others = append(others, clusterop.SetUser{Account: a, Revoke: true})
		}
	}
	for _, a := range present {
		if !names[a.Name] {
			removals = append(removals, clusterop.SetUser{Account: access.Account{Name: a.Name}, Remove: true})
		}
	}
	return slices.Concat(administrators, removals, others)
}
