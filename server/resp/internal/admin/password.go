package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// CONFIG SET requirepass changes the user default in the whole cluster, like the flag --requirepass.

const passwordSetting = "requirepass"

// checkPassword returns what is wrong with a password, or "".
func checkPassword(password []byte) string {
	if len(password) > access.MaxPassword {
		return "a password has " + strconv.Itoa(access.MaxPassword) + " bytes at most"
	}
	return ""
}

// setPassword makes password the only one. "" means nopass, but creates no user: that would open a cluster which has only other users.
func (c *Client) setPassword(ctx context.Context, password string) error {
	const errNoUser = wire.Error("ERR there is no default user")
	err := c.changeUser(ctx, session.DefaultUser, func(a access.Account) (clusterop.SetUser, error) {
		if a.Name == "" && password == "" {
			return clusterop.SetUser{}, errNoUser
		}
		return clusterop.SetUser{Account: withPassword(a, password), Revoke: true}, nil
	})
	if err == nil && password != "" && len(password) < access.MinPassword {
		login.WarnOfShortPassword(c.Server.Logger, session.DefaultUser)
	}
	switch {
	case err == errNoUser:
		return nil
	case err != nil || c.Session.User().Name() != "":
		return err
	}
	return c.logInAsDefault(ctx)
}

func withPassword(a access.Account, password string) access.Account {
	if a.Name == "" {
		a.Name = session.DefaultUser
		a.May = access.Admin
	}
	a.NoPass = password == ""
	if !a.NoPass {
		a.Secrets = []access.Secret{access.KeepSecret(password)}
	}
	return a
}

// logInAsDefault keeps the rights of the client that has just created that user.
func (c *Client) logInAsDefault(ctx context.Context) error {
	users := c.Server.Users
	for !users.Has(session.DefaultUser) {
		inTime := tasks.Pause(ctx, time.Millisecond)
		if !inTime {
			return wire.Error("ERR the password is set, but this node does not know it yet; log in with AUTH")
		}
	}
	return c.Session.LogIn(users.Recognized(users.Anybody(), func() string { return session.DefaultUser }))
}

// redactedArgs returns the arguments of a command without the secrets of CONFIG SET, even if that is malformed or refused.
func redactedArgs(q *command.Request) [][]byte {
	if !q.Has(command.HasSecretSettings) {
		return q.Args
	}
	args := slices.Clone(q.Args)
	for i := 1; i < len(args); i++ {
		name := strings.ToLower(wire.Excerpt(q.Args[i-1]))
		if strings.HasSuffix(name, "pass") || name == "masterauth" || name == placement.ArchiveSetting || name == placement.ArchiveRecipientSetting {
			args[i] = []byte("(redacted)")
		}
	}
	return args
}
