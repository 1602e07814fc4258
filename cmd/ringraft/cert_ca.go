package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
)

func (con *console) certCACommand() *cli.Command {
	return &cli.Command{
		Name:  "ca",
		Usage: "create the CA for a new cluster",
		Description: `Writes ca.crt and ca.key into --dir. Anyone with ca.key can make a certificate for any node and
user. So keep it away from the nodes, and back it up. Use a CA for one cluster only.

Examples:
  ringraft cert ca --dir certs`,
		Flags: certFlags(3650),
		Action: con.command(0, 0, func(_ context.Context, cmd *command, _ []string) error {
			life, dir := cmd.life(), cmd.c.String("dir")
			if cmd.mistake != nil {
				return cmd.mistake
			}
			if err := certs.NewAuthority(dir, life); err != nil {
				return err
			}
			return cmd.print(dir)
		}),
	}
}
