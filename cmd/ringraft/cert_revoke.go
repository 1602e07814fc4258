package main

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/op"
)

func (con *console) certRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "revoke a certificate",
		ArgsUsage: "FILE",
		Description: `FILE is the certificate of a node or user, tls.crt, or its directory. The key is not needed. All
nodes close the connections with that certificate at once, and refuse new ones. To let the node or
user come back, make another certificate.

It needs the admin ability.

Examples:
  ringraft cert revoke certs/user-app`,
		Flags: clientFlags(),
		Action: con.command(1, 1, func(ctx context.Context, cmd *command, args []string) error {
			cert, err := certs.Read(args[0])
			if err != nil {
				return err
			}
			if err := cmd.connect(); err != nil {
				return err
			}
			if err := cmd.client.Revoke(ctx, op.Revoke{Serial: certs.SerialOf(cert), Ends: cert.NotAfter.UnixMilli()}); err != nil {
				return fmt.Errorf("revoking the certificate of %s: %w", certs.NameOf(cert), err)
			}
			cmd.note("the certificate of %s is revoked", certs.NameOf(cert))
			return nil
		}),
	}
}
