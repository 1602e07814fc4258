package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

func (con *console) clusterMembersCommand() *cli.Command {
	return &cli.Command{
		Name:  "members",
		Usage: "print the nodes and their addresses",
		Description: `JSON: {"nodes":[{"id","native","peer","redis","state","zone","version"}]}. state is up, draining, full,
slow, down, leaving or lost.

Examples:
  ringraft cluster members`,
		Flags:  clientFlags(),
		Action: con.connected(0, 0, printMembers),
	}
}

func printMembers(ctx context.Context, cmd *command, _ []string) error {
	doc, err := clusterStatus(ctx, cmd.client)
	if err != nil {
		return fmt.Errorf("asking for the members: %w", err)
	}
	if cmd.inJSON {
		return cmd.printJSON(map[string]any{"nodes": doc.Nodes})
	}
	return writeNodes(cmd.out, doc.Nodes)
}

// writeNodes prints a table of nodes, with their zones if they have some.
func writeNodes(w io.Writer, nodes []nodeStatus) error {
	t := newTable(w)
	zoned := slices.ContainsFunc(nodes, func(n nodeStatus) bool { return n.Zone != "" })
	line := func(id, state, native, peer, zone, version string) {
		cells := []string{id, state, native, peer}
		if zoned {
			cells = append(cells, zone)
		}
		fmt.Fprintln(t, strings.Join(append(cells, version), "\t"))
	}
	line("NODE", "STATE", "NATIVE", "PEER", "ZONE", "VERSION")
	for _, n := range nodes {
		line(n.ID, n.State, n.Native, n.Peer, n.Zone, n.Version)
	}
	return t.Flush()
}
