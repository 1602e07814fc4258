package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
)

func (con *console) certUserCommand() *cli.Command {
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
		Action: con.command(1, 1, func(_ context.Context, cmd *command, args []string) error {
			return cmd.issue(certs.Name{User: args[0]}, nil)
		}),
	}
}
