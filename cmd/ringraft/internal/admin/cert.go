package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/certs"
)

func certCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "cert",
		Usage: "manage TLS certificates",
		Description: `Nodes and clients use them for TLS. Create the CA once for each cluster, then a certificate for
each node, and for each user who wants one.

Examples:
  ringraft cert ca
  ringraft cert node n1 10.0.0.1 n1.example
  ringraft cert user app`,
		Subcommands: []*cli.Command{certClusterCommand(con), certCACommand(con), certNodeCommand(con), certUserCommand(con), certInviteCommand(con), certAcceptCommand(con), certRevokeCommand(con)},
	}
}

// certFlags are the flags of the commands that make certificates.
func certFlags(days int) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "dir", Usage: "`DIR` of the CA", Value: "certs"},
		&cli.IntFlag{Name: "days", Usage: "`NUMBER` of days until the certificate expires", Value: days},
	}
}

// issueFlags are certFlags for what the CA signs.
func issueFlags() []cli.Flag {
	return append(certFlags(365), &cli.StringFlag{Name: "out", Usage: "new `DIR` for the certificate", DefaultText: "inside the CA's directory"})
}

// certLifetime returns how long a new certificate is valid.
func certLifetime(f *console.Flags) time.Duration {
	return time.Duration(f.Int("days", 1, 36500)) * 24 * time.Hour
}

// loadAuthority opens the CA, unless there is a mistake on the command line.
func loadAuthority(cmd *console.Invocation) (*certs.Authority, error) {
	if cmd.UsageErr != nil {
		return nil, cmd.UsageErr
	}
	dir := cmd.CLI.String("dir")
	authority, err := certs.OpenAuthority(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no CA in %s; make one with ringraft cert ca, or name its directory with --dir: %w", dir, err)
	}
	return authority, err
}

// issue makes a certificate, and prints its directory.
func issue(cmd *console.Invocation, name certs.Name, hosts []string) error {
	life := certLifetime(&cmd.Flags)
	authority, err := loadAuthority(cmd)
	if err != nil {
		return err
	}
	out := cmp.Or(cmd.CLI.String("out"), filepath.Join(cmd.CLI.String("dir"), strings.ReplaceAll(name.String(), " ", "-")))
	if err := authority.Issue(out, name, hosts, life); err != nil {
		return err
	}
	return cmd.Print(out)
}

func certCACommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "ca",
		Usage: "create the CA for a new cluster",
		Description: `Writes ca.crt and ca.key into --dir. Anyone with ca.key can issue a certificate for any node and
user. So keep it away from the nodes, and back it up. Use a CA for one cluster only.

Examples:
  ringraft cert ca --dir certs`,
		Flags: certFlags(3650),
		Action: con.Action(0, 0, func(_ context.Context, cmd *console.Invocation, _ []string) error {
			life, dir := certLifetime(&cmd.Flags), cmd.CLI.String("dir")
			if cmd.UsageErr != nil {
				return cmd.UsageErr
			}
			if err := certs.NewAuthority(dir, life); err != nil {
				return err
			}
			return cmd.Print(dir)
		}),
	}
}

func certNodeCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "node",
		Usage:     "issue a node certificate",
		ArgsUsage: "ID [HOST…]",
		Description: `Each HOST is a name or an IP address by which clients reach the node. localhost is always included.
The command prints the new directory. Copy it to the node, and start the node with --certs.

To renew a certificate, issue one with another --out, and copy its files over the old ones. The
node reloads them automatically.

Examples:
  ringraft cert node n1 10.0.0.1 n1.example
  ringraft server --id n1 --certs certs/node-n1 ...
  ringraft cert node n1 10.0.0.1 n1.example --out renewed/node-n1`,
		Flags: issueFlags(),
		Action: con.Action(1, 100, func(_ context.Context, cmd *console.Invocation, args []string) error {
			return issue(cmd, certs.Name{Node: args[0]}, args[1:])
		}),
	}
}

func certUserCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "user",
		Usage:     "issue a user certificate",
		ArgsUsage: "NAME",
		Description: `The command prints the new directory. Programs connect with the files in it.

Examples:
  ringraft cert user app
  ringraft get greeting --certs certs/user-app
  redis-cli --tls --cacert certs/user-app/ca.crt \
    --cert certs/user-app/tls.crt --key certs/user-app/tls.key`,
		Flags: issueFlags(),
		Action: con.Action(1, 1, func(_ context.Context, cmd *console.Invocation, args []string) error {
			return issue(cmd, certs.Name{User: args[0]}, nil)
		}),
	}
}

func certClusterCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "cluster",
		Usage:     "create a CA and all node certificates",
		ArgsUsage: "ID=HOST…",
		Description: `Runs cert ca, and then cert node for each node. Separate several hosts of a node by commas.
The command prints the new directories. Copy each to its node, and keep ca.key away from them.

Examples:
  ringraft cert cluster n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3,n3.example`,
		Flags:  certFlags(365),
		Action: con.Action(1, placement.MaxNodes, certifyCluster),
	}
}

func certifyCluster(_ context.Context, cmd *console.Invocation, args []string) error {
	const authorityLife = 3650 * 24 * time.Hour
	life, dir := certLifetime(&cmd.Flags), cmd.CLI.String("dir")
	nodes, err := parseNodeHosts(args)
	if cmd.Reject(err); cmd.UsageErr != nil {
		return cmd.UsageErr
	}
	if err := certs.NewAuthority(dir, max(life, authorityLife)); err != nil {
		return err
	}
	authority, err := loadAuthority(cmd)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		out := filepath.Join(dir, "node-"+n.id)
		if err := authority.Issue(out, certs.Name{Node: n.id}, n.hosts, life); err != nil {
			return err
		}
		if err := cmd.Print(out); err != nil {
			return err
		}
	}
	return nil
}

type nodeHosts struct {
	id    string
	hosts []string
}

// parseNodeHosts reads arguments of the form ID=HOST,HOST.
func parseNodeHosts(args []string) (nodes []nodeHosts, err error) {
	noHost := func(host string) bool {
		return host == "" || strings.ContainsAny(host, ":=/ ") && net.ParseIP(host) == nil
	}
	for _, arg := range args {
		id, rest, _ := strings.Cut(arg, "=")
		hosts := strings.Split(rest, ",")
		switch {
		case placement.CheckNodeID(id) != nil || slices.ContainsFunc(hosts, noHost):
			return nil, console.Usagef("%s must be ID=HOST without a port, such as n1=10.0.0.1", console.Quoted(arg))
		case slices.ContainsFunc(nodes, func(n nodeHosts) bool { return n.id == id }):
			return nil, console.Usagef("node %s is given twice", id)
		}
		nodes = append(nodes, nodeHosts{id, hosts})
	}
	return nodes, nil
}

func certInviteCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "invite",
		Usage:     "create a token for a new node's certificate",
		ArgsUsage: "ID [HOST…]",
		Description: `Issues a certificate like cert node, and stores it encrypted in the cluster. The token works once, and expires after --valid. So nobody has to copy a key from one machine to another.

Run this on the machine with the CA. It needs the admin permission in the cluster.

Examples:
  ringraft cert invite n4 10.0.0.4 --endpoints 10.0.0.1:7401 \
    --certs certs/user-ops
  ringraft cert accept rj_… --endpoints 10.0.0.1:7401 \
    --out /etc/ringraft/node-n4    # on n4`,
		Flags: console.WithClientFlags(append(certFlags(365), &cli.DurationFlag{Name: "valid", Usage: "`TIME` until the token expires", Value: time.Hour})...),
		Action: con.Action(1, 100, func(ctx context.Context, cmd *console.Invocation, args []string) error {
			life, valid := certLifetime(&cmd.Flags), cmd.Duration("valid", time.Minute, clusterop.MaxInvitationTTL*time.Millisecond)
			authority, err := loadAuthority(cmd)
			if err != nil {
				return err
			}
			token, sealed, err := authority.Invite(certs.Name{Node: args[0]}, args[1:], life)
			if err != nil {
				return err
			}
			if err := cmd.Connect(); err != nil {
				return err
			}
			if err := direct.Of(cmd.Client).Change(ctx, clusterop.Invite{Node: args[0], ID: token.ID(), Sealed: sealed, TTL: valid.Milliseconds()}); err != nil {
				return fmt.Errorf("inviting %s: %w", console.Quoted(args[0]), err)
			}
			return cmd.Show(map[string]string{"node": args[0], "token": token.String()}, token)
		}),
	}
}

func certAcceptCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "accept",
		Usage:     "fetch the certificate of a new node with a token",
		ArgsUsage: "TOKEN",
		Description: `The command prints the new directory. Start the node with it, and with --join.

Examples:
  ringraft cert accept rj_… --endpoints 10.0.0.1:7401 \
    --out /etc/ringraft/node-n4
  ringraft server --id n4 --certs /etc/ringraft/node-n4 --join 10.0.0.1:7411 ...`,
		Flags: []cli.Flag{console.EndpointsFlag(), console.TimeoutFlag(), &cli.StringFlag{Name: "out", Usage: "new `DIR` for the certificate", Value: "certs"}},
		Action: con.Action(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
			endpoints, timeout, out := cmd.Endpoints(), cmd.Duration("timeout", console.MinTimeout, console.MaxTimeout), cmd.CLI.String("out")
			token, err := certs.ParseToken(args[0])
			cmd.Check("TOKEN", err)
			if cmd.UsageErr != nil {
				return cmd.UsageErr
			}
			if err := certs.MakeRoom(out); err != nil { // the token works once
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			sealed, err := direct.Accept(ctx, endpoints, token.ID())
			if err != nil {
				return fmt.Errorf("fetching the certificate: %w", err)
			}
			if err := token.Open(out, sealed); err != nil {
				return err
			}
			return cmd.Print(out)
		}),
	}
}

func certRevokeCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "revoke a certificate",
		ArgsUsage: "FILE",
		Description: `FILE is the certificate of a node or user, tls.crt, or its directory. The key is not needed. All
nodes close the connections with that certificate at once, and refuse new ones. To restore access,
issue a new certificate.

It needs the admin permission.

Examples:
  ringraft cert revoke certs/user-app`,
		Flags: console.ClientFlags(),
		Action: con.Action(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
			cert, err := certs.Read(args[0])
			if err != nil {
				return err
			}
			if err := cmd.Connect(); err != nil {
				return err
			}
			if err := direct.Of(cmd.Client).Change(ctx, clusterop.Revoke{Serial: certs.SerialOf(cert), Ends: cert.NotAfter.UnixMilli()}); err != nil {
				return fmt.Errorf("revoking the certificate of %s: %w", certs.NameOf(cert), err)
			}
			cmd.Note("the certificate of %s is revoked", certs.NameOf(cert))
			return nil
		}),
	}
}
