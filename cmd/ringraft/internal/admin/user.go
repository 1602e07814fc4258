package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/rightscheck"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func userCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "user",
		Usage: "manage users and permissions",
		Description: `Until a cluster has users, this machine and clients with a certificate have full access.
The first user must be an administrator. From then on, everybody must log in.

Commands take the name from --user or $RINGRAFT_USER, and the secret from $RINGRAFT_SECRET.

Examples:
  ringraft user add ops --may admin
  ringraft user add shop --writes shop: --reads prices: --may scan
  ringraft user list`,
		Subcommands: []*cli.Command{
			{
				Name: "add", Usage: "add a user, and print a new secret", ArgsUsage: "NAME",
				Description: `The secret is printed once. The cluster keeps only its hash.

Examples:
  ringraft user add shop --writes shop: --reads prices:,news: --may scan
  ringraft user add batch --reads shop: --max-connections 20 --max-rate 500`,
				Flags: console.WithClientFlags(rightsFlags()...), Action: con.ConnectedAction(1, 1, addUser),
			},
			{
				Name: "set", Usage: "change a user's permissions", ArgsUsage: "NAME",
				Description: `The given rights and limits replace the previous ones. The secrets stay. With --off, the user is
disabled and cannot log in. It takes effect at once, even on open connections.

Turning a user off or on keeps its ACL rules for databases, channels and commands. Any other
change removes them, and says so.

With --create, a new user gets no secret, and logs in with a certificate. So scripts can repeat
the command.

Examples:
  ringraft user set shop --writes shop: --off
  ringraft user set shop --writes shop: --create`,
				Flags: console.WithClientFlags(append(rightsFlags(),
					&cli.BoolFlag{Name: "off", Usage: "disable the user"},
					&cli.BoolFlag{Name: "create", Usage: "add the user if there is none with this name"})...),
				Action: con.ConnectedAction(1, 1, changeUser),
			},
			userApplyCommand(con),
			{
				Name: "limit", Usage: "change a user's limits", ArgsUsage: "NAME",
				Description: `Only the given limits change, and 0 removes one. The user keeps its permissions, including the
rules of ACL SETUSER.

Examples:
  ringraft user limit shop --max-connections 100`,
				Flags: console.WithClientFlags(limitFlags()...), Action: con.ConnectedAction(1, 1, limitUser),
			},
			{
				Name: "secret", Usage: "rotate a user's secret", ArgsUsage: "NAME",
				Description: `The old secret stays valid, so that programs can switch one by one. A third secret revokes the
first one. With --revoke, all older ones are revoked at once.

Examples:
  ringraft user secret shop`,
				Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "revoke", Usage: "revoke all older secrets"}),
				Action: con.ConnectedAction(1, 1, renewSecret),
			},
			{
				Name: "remove", Usage: "remove a user", ArgsUsage: "NAME",
				Description: "Its open connections lose all permissions.\n\nExamples:\n  ringraft user remove shop",
				Flags:       console.ClientFlags(),
				Action: con.ConnectedAction(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
					return direct.Of(cmd.Client).Change(ctx, clusterop.SetUser{Account: access.Account{Name: args[0]}, Remove: true})
				}),
			},
			{
				Name: "list", Usage: "list all users", Description: "Examples:\n  ringraft user list -o json",
				Flags: console.ClientFlags(), Action: con.ConnectedAction(0, 0, listUsers),
			},
		},
	}
}

func rightsFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "reads", Usage: "`PREFIXES` of keys, and of names of locks, that the user may read"},
		&cli.StringFlag{Name: "writes", Usage: "`PREFIXES` that the user may read and write. * is all keys"},
		&cli.StringFlag{Name: "may", Usage: "`ABILITIES`: scan, script, protect, admin"},
	}, limitFlags()...)
}

func limitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "max-connections", Usage: "`NUMBER` of connections that the user may have to each node", DefaultText: "no limit"},
		&cli.StringFlag{Name: "max-memory", Usage: "`SIZE` of the requests and answers that each node may hold for the user", Value: "0", DefaultText: "no limit"},
		&cli.IntFlag{Name: "max-rate", Usage: "`NUMBER` of requests per second that the user may send to each node", DefaultText: "no limit"},
		&cli.IntFlag{Name: "max-script-ms", Usage: "`NUMBER` of CPU milliseconds per second that the user's scripts may use on each node", DefaultText: "no limit"},
	}
}

// account returns the user that the command line describes.
func account(cmd *console.Invocation, name string) (a access.Account, err error) {
	a.Name, a.Off = name, cmd.CLI.Bool("off")
	a.Limits = withLimitFlags(cmd, access.Limits{})
	if cmd.UsageErr != nil {
		return a, cmd.UsageErr
	}
	for flag, writes := range map[string]bool{"reads": false, "writes": true} {
		a.Grants, err = withPrefixes(a.Grants, cmd.CLI.String(flag), writes)
		if err != nil {
			return a, console.Usagef("--%s %w", flag, err)
		}
	}
	if a.May, err = access.ParseAbilities(console.SplitList(cmd.CLI.String("may"))); err != nil {
		return a, console.Usagef("--may: %w", err)
	}
	return a, nil
}

// withPrefixes replaces either the grants to write, or those that only read, by a list of prefixes.
func withPrefixes(grants []access.Grant, list string, writes bool) ([]access.Grant, error) {
	grants = slices.DeleteFunc(slices.Clone(grants), func(g access.Grant) bool { return g.Write == writes })
	for _, prefix := range console.SplitList(list) {
		if prefix == "" {
			return nil, errors.New("has an empty prefix; write * for all keys")
		}
		grants = append(grants, access.Grant{Prefix: strings.TrimSuffix(prefix, "*"), Read: true, Write: writes})
	}
	slices.SortStableFunc(grants, func(a, b access.Grant) int { return strings.Compare(a.Prefix, b.Prefix) })
	return grants, nil
}

func addUser(ctx context.Context, cmd *console.Invocation, args []string) error {
	a, err := account(cmd, args[0])
	if err != nil {
		return err
	}
	return storeWithSecret(ctx, cmd, a.Name, func(old access.Account) (clusterop.SetUser, error) {
		if old.Name != "" {
			return clusterop.SetUser{}, fmt.Errorf("the user %s exists; see ringraft user set: %w", console.Quoted(a.Name), client.ErrConditionNotMet)
		}
		return clusterop.SetUser{Account: a}, nil
	})
}

func changeUser(ctx context.Context, cmd *console.Invocation, args []string) error {
	a, err := account(cmd, args[0])
	if err != nil {
		return err
	}
	var warnings []string
	err = direct.Of(cmd.Client).ChangeUser(ctx, a.Name, func(old access.Account) (clusterop.SetUser, error) {
		if old.Name == "" && !cmd.CLI.Bool("create") {
			return clusterop.SetUser{}, noUser(a.Name)
		}
		next := a
		if (old.Off || a.Off) && a.May&access.Admin == 0 {
			next.Rights = withRestrictions(a.Rights, old.Rights)
		}
		warnings = rightscheck.Change(old, next)
		if old.Off && !next.Off {
			warnings = append(warnings, "is enabled again")
		}
		return clusterop.SetUser{Account: next}, nil
	})
	if err == nil || errors.Is(err, client.ErrUnknownOutcome) {
		warnOfUser(cmd, a.Name, warnings)
	}
	return err
}

// withRestrictions adds the ACL rules for databases, channels and commands, which no flag can repeat.
func withRestrictions(given, old access.Rights) access.Rights {
	given.Databases = old.Databases
	given.OwnDatabases = old.OwnDatabases
	given.Channels = old.Channels
	given.ChannelPatterns = old.ChannelPatterns
	given.OwnChannels = old.OwnChannels
	given.Commands = old.Commands
	if len(old.Commands) > 0 && given.May == 0 { // the allowed commands need these
		given.May = old.May &^ access.Admin
	}
	return given
}

func warnOfUser(cmd *console.Invocation, name string, warnings []string) {
	for _, warning := range warnings {
		cmd.Note("ringraft: the user %s %s", console.Quoted(name), warning)
	}
}

// withLimitFlags returns limits with the changes of the command line.
func withLimitFlags(cmd *console.Invocation, limits access.Limits) access.Limits {
	for flag, limit := range map[string]*int{"max-connections": &limits.Conns, "max-rate": &limits.Rate, "max-script-ms": &limits.Scripts} {
		if cmd.CLI.IsSet(flag) {
			*limit = cmd.CLI.Int(flag)
		}
	}
	if cmd.CLI.IsSet("max-memory") {
		limits.Memory = cmd.Size("max-memory")
	}
	return limits
}

func limitUser(ctx context.Context, cmd *console.Invocation, args []string) error {
	if !slices.ContainsFunc(limitFlags(), func(flag cli.Flag) bool { return cmd.CLI.IsSet(flag.Names()[0]) }) {
		return console.Usagef("name a limit, such as --max-connections")
	}
	return direct.Of(cmd.Client).ChangeUser(ctx, args[0], func(user access.Account) (clusterop.SetUser, error) {
		if user.Name == "" {
			return clusterop.SetUser{}, noUser(args[0])
		}
		user.Limits = withLimitFlags(cmd, user.Limits)
		return clusterop.SetUser{Account: user}, cmd.UsageErr
	})
}

func renewSecret(ctx context.Context, cmd *console.Invocation, args []string) error {
	return storeWithSecret(ctx, cmd, args[0], func(old access.Account) (clusterop.SetUser, error) {
		if old.Name == "" {
			return clusterop.SetUser{}, noUser(args[0])
		}
		return clusterop.SetUser{Account: old, Revoke: cmd.CLI.Bool("revoke")}, nil
	})
}

func noUser(name string) error {
	return fmt.Errorf("the user %s: %w", console.Quoted(name), client.ErrNotFound)
}

// storeWithSecret makes a secret, which only this command knows, and prints it. It does so also if the outcome is unknown:
// the secret may be the only one with which an administrator can log in.
func storeWithSecret(ctx context.Context, cmd *console.Invocation, name string, change func(access.Account) (clusterop.SetUser, error)) error {
	text, kept := access.NewSecret()
	err := direct.Of(cmd.Client).ChangeUser(ctx, name, func(old access.Account) (clusterop.SetUser, error) {
		o, err := change(old)
		o.Account.Secrets, o.Account.NoPass = []access.Secret{kept}, false
		return o, err
	})
	if err != nil && !errors.Is(err, client.ErrUnknownOutcome) {
		return err
	}
	return errors.Join(err, cmd.Show(map[string]string{"user": name, "secret": text}, text))
}

func listUsers(ctx context.Context, cmd *console.Invocation, _ []string) error {
	all, err := direct.Of(cmd.Client).Users(ctx)
	if err != nil {
		return fmt.Errorf("fetching the users: %w", err)
	}
	type user struct {
		access.Account
		May []string `json:"may,omitempty"`
	}
	users := make([]user, len(all))
	for i, a := range all {
		users[i] = user{a, a.May.Names()}
		warnOfUser(cmd, a.Name, rightscheck.Risks(a))
	}
	if cmd.JSON {
		return cmd.PrintJSON(users)
	}
	if len(users) == 0 {
		cmd.Note("there are no users: everyone has full access")
		return nil
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintln(t, "USER\tMAY\tREADS\tWRITES\tLIMITS")
	for _, u := range users {
		name := u.Name
		if u.Off {
			name += " (off)"
		}
		if u.NoPass {
			name += " (no secret)"
		}
		if len(u.Commands) > 0 {
			u.May = []string{"as in Redis: " + strings.Join(u.Commands, " ")}
		}
		if len(u.Keys) > 0 {
			u.May = append(u.May, fmt.Sprintf(" and %d single keys", len(u.Keys)))
		}
		if len(u.Patterns) > 0 {
			u.May = append(u.May, fmt.Sprintf(" and %d patterns", len(u.Patterns)))
		}
		if u.OwnDatabases {
			u.May = append(u.May, fmt.Sprint(" in the databases ", u.Databases))
		}
		reads, writes := prefixes(u.Grants, func(g access.Grant) bool { return g.Read }), prefixes(u.Grants, func(g access.Grant) bool { return g.Write })
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", name, strings.Join(u.May, ","), reads, writes, limitsText(u.Limits))
	}
	return t.Flush()
}

func limitsText(l access.Limits) string {
	var all []string
	if l.Conns > 0 {
		all = append(all, fmt.Sprint(l.Conns, " connections"))
	}
	if l.Memory > 0 {
		all = append(all, placement.FormatSize(l.Memory))
	}
	if l.Rate > 0 {
		all = append(all, fmt.Sprint(l.Rate, "/s"))
	}
	if l.Scripts > 0 {
		all = append(all, fmt.Sprint("scripts ", l.Scripts, " ms/s"))
	}
	return strings.Join(all, ", ")
}

func prefixes(grants []access.Grant, of func(access.Grant) bool) string {
	var all []string
	for _, g := range grants {
		if of(g) {
			all = append(all, console.Quoted(g.Prefix)+"*")
		}
	}
	return strings.Join(all, " ")
}
