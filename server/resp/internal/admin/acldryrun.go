package admin

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// aclDryRun is ACL DRYRUN user command [argument ...], in the caller's database.
func aclDryRun(c *Client, q command.Request, r *wire.Reply) error {
	account, err := c.shownAccount(string(q.Args[1]))
	trial := command.Request{Spec: c.Server.Catalog.Find(q.Args[2]), Args: slices.Clone(q.Args[3:]), DB: q.DB}
	switch {
	case err != nil:
		return err
	case account.Name == "":
		return wire.Error("ERR User '" + wire.Excerpt(q.Args[1]) + "' not found")
	case trial.Spec == nil:
		return wire.Error("ERR Command '" + wire.Excerpt(q.Args[2]) + "' not found")
	case !command.Fits(trial.Arity, 1+len(trial.Args)):
		return wire.ErrArity(trial.Name)
	}
	if why := refusalOf(trial, enabledUser(account)); why != "" {
		r.Text(strings.TrimPrefix(why, "NOPERM "))
	} else {
		r.OK()
	}
	return nil
}

// enabledUser returns a user with the rights of an account, even if that is off.
func enabledUser(a access.Account) *access.User {
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: a.Name, NoPass: true, Rights: a.Rights}})
	return users.WithoutSecret(a.Name).ForRedis()
}

// refusalOf returns why a user may not run a command, or "".
func refusalOf(q command.Request, u *access.User) string {
	switch why := q.Forbidden(u); {
	case why != "":
		return string(why)
	case q.Has(command.Script|command.ForScripts) && !u.May(access.Script):
		return string(wire.NoPermission(access.Script))
	case q.Has(command.Scans) && !u.May(access.Scan):
		return string(wire.NoPermission(access.Scan))
	case q.Is(command.Lasting) && !u.MayAll():
		return string(wire.NoPermission(access.Admin))
	}
	lacks := "User " + u.Name() + " has no permissions to access the '"
	for i := 0; q.Permits != nil && i < len(q.Args); i++ {
		isChannel := i == 0 || q.Has(command.WhileSubscribed)
		if isChannel && !q.Permits(u, q.Args[i:i+1]) {
			return lacks + string(q.Args[i]) + "' channel"
		}
	}
	q.Enter()
	if key, refused := q.RefusedKey(u); refused {
		return lacks + strings.TrimPrefix(string(key), string(q.DB.Prefix())) + "' key"
	}
	return ""
}
