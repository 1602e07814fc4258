package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
)

func (con *console) certNodeCommand() *cli.Command {
	return &cli.Command{
		Name:      "node",
		Usage:     "issue a node certificate",
		ArgsUsage: "ID [HOST…]",
		Description: `Each HOST is a name or an IP address by which clients reach the node. localhost is always included.
The command prints the new directory. Copy it to the node, and start the node with --certs.

To renew a certificate, make one with another --out, and copy its files over the old ones. The
node reloads them automatically.

Examples:
  ringraft cert node n1 10.0.0.1 n1.example
  ringraft server --id n1 --certs certs/node-n1 ...
  ringraft cert node n1 10.0.0.1 n1.example --out renewed/node-n1`,
		Flags: issueFlags(),
		Action: con.command(1, 100, func(_ context.Context, cmd *command, args []string) error {
			return cmd.issue(certs.Name{Node: args[0]}, args[1:])
		}),
	}
}
