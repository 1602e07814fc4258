package main

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
)

func (con *console) elementsCommand() *cli.Command {
	return &cli.Command{
		Name:      "elements",
		Usage:     "print all elements of a collection",
		ArgsUsage: "KEY",
		Description: `Prints a line per element, also of a very large collection. In a hash, an element is a
field and its value, with a tab between them. In a sorted set it is a member and its
score, and in a stream an id, and fields and values in turn.
Bytes that cannot be printed, and backslashes, are escaped as in a Go string.

JSON: a line {"list":["field","value"]} per element, with list_base64 for what is not
UTF-8.
Exit code 3: the key does not exist. Exit code 4: it has a value, and no elements.

To change or search a collection, see ringraft redis --help.

Examples:
  ringraft elements user:7
  ringraft elements user:7 -o json`,
		Flags:  withClientFlags(readFlag(), tokenFlag(), keyFlag()),
		Action: con.command(1, 1, elements),
	}
}

func elements(ctx context.Context, cmd *command, args []string) error {
	key := cmd.key(args[0])
	if err := cmd.connect(); err != nil {
		return err
	}
	out, found := bufio.NewWriter(cmd.out), false
	defer out.Flush() // what came before an error
	for parts, err := range cmd.client.Elements(ctx, key) {
		if err == nil {
			found, err = true, cmd.writeElement(out, parts)
		}
		if err != nil {
			return fmt.Errorf("elements of %s: %w", quoted(key), err)
		}
	}
	if !found {
		return fmt.Errorf("elements of %s: %w", quoted(key), client.ErrNotFound)
	}
	return out.Flush()
}

func (cmd *command) writeElement(out *bufio.Writer, parts []string) error {
	if cmd.inJSON {
		list := make([]any, len(parts))
		for i, part := range parts {
			list[i] = []byte(part)
		}
		return writeJSON(out, document.NewList(list))
	}
	for i, part := range parts {
		parts[i] = escape(part)
	}
	_, err := fmt.Fprintln(out, strings.Join(parts, "\t"))
	return err
}
