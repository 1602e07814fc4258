package main

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/placement"
)

func certClusterCommand(con *console) *cli.Command {
	return &cli.Command{
		Name:      "cluster",
		Usage:     "create a CA and all node certificates",
		ArgsUsage: "ID=HOST…",
		Description: `Does cert ca, and then cert node for each node. Separate several hosts of a node by commas.
The command prints the new directories. Copy each to its node, and keep ca.key away from them.

Examples:
  ringraft cert cluster n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3,n3.example`,
		Flags:  certFlags(365),
		Action: con.command(1, placement.MaxNodes, certifyCluster),
	}
}

func certifyCluster(_ context.Context, cmd *command, args []string) error {
	const authorityLife = 3650 * 24 * time.Hour
	life, dir := cmd.life(), cmd.c.String("dir")
	nodes, err := parseNodeHosts(args)
	if cmd.refuse(err); cmd.mistake != nil {
		return cmd.mistake
	}
	if err := certs.NewAuthority(dir, max(life, authorityLife)); err != nil {
		return err
	}
	authority, err := cmd.authority()
	if err != nil {
		return err
	}
	for _, n := range nodes {
		out := filepath.Join(dir, "node-"+n.id)
		if err := authority.Issue(out, certs.Name{Node: n.id}, n.hosts, life); err != nil {
			return err
		}
		if err := cmd.print(out); err != nil {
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
			return nil, usagef("%s must be ID=HOST without a port, such as n1=10.0.0.1", quoted(arg))
		case slices.ContainsFunc(nodes, func(n nodeHosts) bool { return n.id == id }):
			return nil, usagef("node %s is given twice", id)
		}
		nodes = append(nodes, nodeHosts{id, hosts})
	}
	return nodes, nil
}
