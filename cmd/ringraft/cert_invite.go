package main

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/op"
)

func (con *console) certInviteCommand() *cli.Command {
	return &cli.Command{
		Name:      "invite",
		Usage:     "create a token for a new node's certificate",
		ArgsUsage: "ID [HOST…]",
		Description: `Makes a certificate like cert node, and gives it to the cluster, sealed. The token works once, and expires after --valid. So nobody has to copy a key from one machine to another.

Run this on the machine with the CA. It needs the admin ability in the cluster.

Examples:
  ringraft cert invite n4 10.0.0.4 --endpoints 10.0.0.1:7401 \
    --certs certs/user-ops
  ringraft cert accept rj_… --endpoints 10.0.0.1:7401 \
    --out /etc/ringraft/node-n4    # on n4`,
		Flags: withClientFlags(append(certFlags(365), &cli.DurationFlag{Name: "valid", Usage: "`TIME` until the token expires", Value: time.Hour})...),
		Action: con.command(1, 100, func(ctx context.Context, cmd *command, args []string) error {
			life, valid := cmd.life(), cmd.time("valid", time.Minute, op.MaxInvitationTTL*time.Millisecond)
			authority, err := cmd.authority()
			if err != nil {
				return err
			}
			token, sealed, err := authority.Invite(certs.Name{Node: args[0]}, args[1:], life)
			if err != nil {
				return err
			}
			if err := cmd.connect(); err != nil {
				return err
			}
			if err := cmd.client.Invite(ctx, op.Invite{Node: args[0], ID: token.ID(), Sealed: sealed, TTL: valid.Milliseconds()}); err != nil {
				return fmt.Errorf("inviting %s: %w", quoted(args[0]), err)
			}
			return cmd.show(map[string]string{"node": args[0], "token": token.String()}, token)
		}),
	}
}

func (con *console) certAcceptCommand() *cli.Command {
	return &cli.Command{
		Name:      "accept",
		Usage:     "fetch the certificate of a new node with a token",
		ArgsUsage: "TOKEN",
		Description: `The command prints the new directory. Start the node with it, and with --join.

Examples:
  ringraft cert accept rj_… --endpoints 10.0.0.1:7401 \
    --out /etc/ringraft/node-n4
  ringraft server --id n4 --certs /etc/ringraft/node-n4 --join 10.0.0.1:7411 ...`,
		Flags: []cli.Flag{endpointsFlag(), timeoutFlag(), &cli.StringFlag{Name: "out", Usage: "new `DIR` for the certificate", Value: "certs"}},
		Action: con.command(1, 1, func(ctx context.Context, cmd *command, args []string) error {
			endpoints, timeout, out := cmd.endpoints(), cmd.time("timeout", minTimeout, maxTimeout), cmd.c.String("out")
			token, err := certs.ParseToken(args[0])
			if err != nil {
				cmd.refuse(usagef("TOKEN: %w", err))
			}
			if cmd.mistake != nil {
				return cmd.mistake
			}
			if err := certs.MakeRoom(out); err != nil { // the token works once
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			sealed, err := client.Accept(ctx, endpoints, token.ID())
			if err != nil {
				return fmt.Errorf("fetching the certificate: %w", err)
			}
			if err := token.Open(out, sealed); err != nil {
				return err
			}
			return cmd.print(out)
		}),
	}
}
