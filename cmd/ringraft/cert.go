package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
)

func (con *console) certCommand() *cli.Command {
	return &cli.Command{
		Name:  "cert",
		Usage: "manage TLS certificates",
		Description: `Nodes and clients use them for TLS. Make the CA once for each cluster, then a certificate for
each node, and for each user who wants one.

Examples:
  ringraft cert ca
  ringraft cert node n1 10.0.0.1 n1.example
  ringraft cert user app`,
		Subcommands: []*cli.Command{certClusterCommand(con), con.certCACommand(), con.certNodeCommand(), con.certUserCommand(), con.certInviteCommand(), con.certAcceptCommand(), con.certRevokeCommand()},
	}
}

// certFlags are the flags of the verbs that make certificates.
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

// life returns how long a new certificate is valid.
func (f *flags) life() time.Duration {
	return time.Duration(f.number("days", 1, 36500)) * 24 * time.Hour
}

// authority opens the CA, unless there is a mistake on the command line.
func (cmd *command) authority() (*certs.Authority, error) {
	if cmd.mistake != nil {
		return nil, cmd.mistake
	}
	dir := cmd.c.String("dir")
	authority, err := certs.OpenAuthority(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no CA in %s; make one with ringraft cert ca, or name its directory with --dir: %w", dir, err)
	}
	return authority, err
}

// issue makes a certificate, and prints its directory.
func (cmd *command) issue(name certs.Name, hosts []string) error {
	life := cmd.life()
	authority, err := cmd.authority()
	if err != nil {
		return err
	}
	out := cmp.Or(cmd.c.String("out"), filepath.Join(cmd.c.String("dir"), strings.ReplaceAll(name.String(), " ", "-")))
	if err := authority.Issue(out, name, hosts, life); err != nil {
		return err
	}
	return cmd.print(out)
}
