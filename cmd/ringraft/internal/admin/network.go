package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/linkmatrix"
)

func clusterNetworkCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "network",
		Usage:     "print the round trips, losses and cuts between nodes",
		ArgsUsage: "[NODE...]",
		Description: `Asks each node for its links. A row has those from one node: the round trip in ms, and the share of
packets that were lost in the last five seconds. ? is a link that its node has not reported.
The last error of each cut follows.

With more than 12 nodes, it shows those with the worst links, unless you name some or pass --all.

JSON: {"summary","nodes":[...],"links":[{"from","to","state","round_trip_us","loss","error","text"}]}
state is ok, lossy, cut or unknown. loss lies between 0 and 1.

Examples:
  ringraft cluster network
  ringraft cluster network n7 n8 n21`,
		Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "all", Usage: "print all nodes"}),
		Action: con.ConnectedAction(0, placement.MaxNodes, printNetwork),
	}
}

func printNetwork(ctx context.Context, cmd *console.Invocation, nodes []string) error {
	m, answers, err := Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("fetching the links: %w", err)
	}
	for i, node := range nodes {
		if _, known := m.Node(node); !known || slices.Contains(nodes[:i], node) {
			return console.Usagef("%s is no node of the cluster, or is named twice; see ringraft cluster members", console.Quoted(node))
		}
	}
	if len(nodes) == 1 {
		return console.Usagef("a link has two ends: name at least two nodes, or none")
	}
	most := linkmatrix.Readable
	if cmd.CLI.Bool("all") {
		most = len(m.Nodes)
	}
	matrix := linkmatrix.New(m, answers, most, nodes...)
	if cmd.JSON {
		return cmd.PrintJSON(matrix)
	}
	return writeMatrix(cmd.Stdout, matrix)
}

// shownCuts is how many errors follow a matrix.
const shownCuts = 12

func writeMatrix(w io.Writer, matrix linkmatrix.Matrix) error {
	fmt.Fprintln(w, matrix.Summary)
	if len(matrix.Links) == 0 {
		return nil
	}
	t := console.NewTable(w)
	fmt.Fprintf(t, "\nFROM \\ TO\t%s\n", strings.Join(matrix.Nodes, "\t"))
	var cuts []string
	row := 0
	for links := range slices.Chunk(matrix.Links, len(matrix.Nodes)-1) {
		var cells []string
		for _, l := range links {
			cells = append(cells, l.Text)
			if l.State == linkmatrix.Cut {
				cuts = append(cuts, l.From+" to "+l.To+": "+l.Error)
			}
		}
		fmt.Fprintf(t, "%s\t%s\n", matrix.Nodes[row], strings.Join(slices.Insert(cells, row, "-"), "\t"))
		row++
	}
	if len(cuts) > 0 {
		fmt.Fprintf(t, "\n%s\n", strings.Join(abridged(cuts, shownCuts), "\n"))
	}
	return t.Flush()
}
