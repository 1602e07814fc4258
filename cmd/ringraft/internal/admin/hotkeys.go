package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/text/document"
)

func hotKeysCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "hotkeys",
		Usage: "show the most read and written keys",
		Description: `Prints the keys that got the most requests in the last second, and which nodes clients asked for
them. A key is shown if it gets 1% of a node's reads or writes, and about 500 reads or
130 writes per second. The numbers are estimated from samples. Only administrators may run it,
because key names can be sensitive.

Go clients spread their reads of a hot key over all nodes automatically.

JSON: {"reads_per_s","writes_per_s","nodes":[{"node","reads_per_s","writes_per_s"}],
"keys":[{"key","reads_per_s","writes_per_s","pinned","nodes"}]}

Examples:
  ringraft hotkeys
  ringraft hotkeys -o json`,
		Flags:  console.ClientFlags(),
		Action: con.ConnectedAction(0, 0, showHotKeys),
		Subcommands: []*cli.Command{
			{
				Name: "pin", Usage: "spread reads of a key over all nodes, before it is hot", ArgsUsage: "KEY",
				Description: `For a key that will be hot soon, for example when a sale begins. Values stay as fresh as before.
At most 32 keys can be pinned.

Examples:
  ringraft hotkeys pin product:42`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, pinKey),
			},
			{
				Name: "unpin", Usage: "spread reads of a key only while it is hot", ArgsUsage: "KEY",
				Description: `Undoes pin within a few seconds.

Examples:
  ringraft hotkeys unpin product:42`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, unpinKey),
			},
		},
	}
}

func pinKey(ctx context.Context, cmd *console.Invocation, args []string) error {
	return console.Wrapf(direct.Of(cmd.Client).Change(ctx, clusterop.Pin{Key: []byte(args[0])}), "pinning %s", console.Quoted(args[0]))
}

func unpinKey(ctx context.Context, cmd *console.Invocation, args []string) error {
	return console.Wrapf(direct.Of(cmd.Client).Change(ctx, clusterop.Pin{Key: []byte(args[0]), End: true}), "unpinning %s", console.Quoted(args[0]))
}

func showHotKeys(ctx context.Context, cmd *console.Invocation, _ []string) error {
	nodes, err := direct.Of(cmd.Client).HotKeys(ctx)
	if err != nil {
		return fmt.Errorf("fetching the hot keys: %w", err)
	}
	doc := document.NewHotKeys(nodes)
	if cmd.JSON {
		return cmd.PrintJSON(doc)
	}
	if len(doc.Keys) == 0 {
		cmd.Note("no key is hot; clients read %d and write %d keys per second", doc.Reads, doc.Writes)
		return nil
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintln(t, "KEY\tREADS/S\tWRITES/S\tNODES")
	for _, k := range doc.Keys {
		var nodes []string
		for _, n := range k.Nodes {
			nodes = append(nodes, fmt.Sprintf("%s %d", n.Node, n.Reads+n.Writes))
		}
		if k.Pinned {
			nodes = append(nodes, "pinned")
		}
		key, _ := k.KeyBytes() // this command has made it
		fmt.Fprintf(t, "%s\t%d\t%d\t%s\n", console.Escape(string(key)), k.Reads, k.Writes, strings.Join(nodes, ", "))
	}
	return t.Flush()
}
