package keys

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

func getCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "get",
		Usage:     "print the value of a key",
		ArgsUsage: "KEY",
		Description: `Prints the value byte for byte. On a terminal, control characters are escaped and a newline
follows.
JSON: {"key","value","version","ttl_ms"}. ttl_ms is null if the key does not expire.
key_base64 and value_base64 replace key and value that are not UTF-8.
Exit code 3: the key does not exist.

Examples:
  ringraft get greeting
  ringraft get greeting --read local -o json
  ringraft get -- -key-with-a-dash > value`,
		Flags:  console.WithClientFlags(console.ReadFlag(), console.TokenFlag(), console.KeyFlag()),
		Action: con.Action(1, 1, get),
	}
}

func get(ctx context.Context, cmd *console.Invocation, args []string) error {
	key := cmd.Key(args[0])
	if err := cmd.Connect(); err != nil {
		return err
	}
	v, err := cmd.Client.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("getting %s: %w", console.Quoted(key), err)
	}
	if cmd.JSON {
		return cmd.PrintJSON(newRecord(key, console.NewValue(v.Bytes), v.Version, v.TTL))
	}
	if _, err := cmd.Stdout.Write(v.Bytes); err != nil {
		return err
	}
	if cmd.OutTerminal {
		return cmd.Print("")
	}
	return nil
}

func existsCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "exists",
		Usage:     "print how many of the keys exist",
		ArgsUsage: "KEY…",
		Description: `JSON: {"count","keys":[{"key","exists"}]}.
Exit code 3: none of the keys exists.

Examples:
  ringraft exists greeting
  ringraft exists a b c -o json`,
		Flags:  console.WithClientFlags(console.ReadFlag(), console.TokenFlag(), console.KeyFlag()),
		Action: con.Action(1, op.MaxKeys, exists),
	}
}

type existence struct {
	document.KeyField
	Exists bool `json:"exists"`
}

func exists(ctx context.Context, cmd *console.Invocation, args []string) error {
	keys := cmd.Keys(args)
	if err := cmd.Connect(); err != nil {
		return err
	}
	count := 0
	found := make([]existence, len(keys))
	for i, key := range keys {
		there, err := cmd.Client.Exists(ctx, key)
		if err != nil {
			return fmt.Errorf("looking for %s: %w", console.Quoted(key), err)
		}
		found[i] = existence{console.NewKey(key), there}
		if there {
			count++
		}
	}
	if err := printCount(cmd, "count", count, found); err != nil || count > 0 {
		return err
	}
	return fmt.Errorf("none of %d keys exists: %w", len(keys), op.ErrNotFound)
}

// printCount prints how many of the keys something was true for.
func printCount(cmd *console.Invocation, name string, count int, keys any) error {
	return cmd.Show(map[string]any{name: count, "keys": keys}, count)
}

func elementsCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "elements",
		Usage:     "print all elements of a collection",
		ArgsUsage: "KEY",
		Description: `Prints a line per element, even for a very large collection. In a hash, an element is a
field and its value, with a tab between them. In a sorted set it is a member and its
score, and in a stream an id, and fields and values in turn.
Bytes that cannot be printed, and backslashes, are escaped as in a Go string.

JSON: a line {"list":["field","value"]} per element, with list_base64 for data that is
not UTF-8.
Exit code 3: the key does not exist. Exit code 4: it is not a collection.

To change or search a collection, see ringraft redis --help.

Examples:
  ringraft elements user:7
  ringraft elements user:7 -o json`,
		Flags:  console.WithClientFlags(console.ReadFlag(), console.TokenFlag(), console.KeyFlag()),
		Action: con.Action(1, 1, elements),
	}
}

func elements(ctx context.Context, cmd *console.Invocation, args []string) error {
	key := cmd.Key(args[0])
	if err := cmd.Connect(); err != nil {
		return err
	}
	out, found := bufio.NewWriter(cmd.Stdout), false
	defer out.Flush() // what came before an error
	for parts, err := range cmd.Client.Elements(ctx, key) {
		if err == nil {
			found, err = true, writeElement(cmd, out, parts)
		}
		if err != nil {
			return fmt.Errorf("elements of %s: %w", console.Quoted(key), err)
		}
	}
	if !found {
		return fmt.Errorf("elements of %s: %w", console.Quoted(key), client.ErrNotFound)
	}
	return out.Flush()
}

func writeElement(cmd *console.Invocation, out *bufio.Writer, parts []string) error {
	if cmd.JSON {
		list := make([]any, len(parts))
		for i, part := range parts {
			list[i] = []byte(part)
		}
		return console.WriteJSON(out, document.NewList(list))
	}
	for i, part := range parts {
		parts[i] = console.Escape(part)
	}
	_, err := fmt.Fprintln(out, strings.Join(parts, "\t"))
	return err
}

// record is a key with its value, as get and scan print it.
type record struct {
	document.KeyField
	*document.ValueField        // nil where only the key was asked for
	Version              uint64 `json:"version"`
	TTL                  *int64 `json:"ttl_ms"` // null: the key does not expire
}

func newRecord(key string, value *document.ValueField, version uint64, ttl time.Duration) record {
	return record{KeyField: console.NewKey(key), ValueField: value, Version: version, TTL: console.Milliseconds(ttl)}
}
