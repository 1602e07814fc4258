package main

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"
)

func (con *console) getCommand() *cli.Command {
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
		Flags:  withClientFlags(readFlag(), tokenFlag(), keyFlag()),
		Action: con.command(1, 1, get),
	}
}

func get(ctx context.Context, cmd *command, args []string) error {
	key := cmd.key(args[0])
	if err := cmd.connect(); err != nil {
		return err
	}
	v, err := cmd.client.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("getting %s: %w", quoted(key), err)
	}
	if cmd.inJSON {
		return cmd.printJSON(newRecord(key, newValue(v.Bytes), v.Version, v.TTL))
	}
	if _, err := cmd.out.Write(v.Bytes); err != nil {
		return err
	}
	if cmd.outTerminal {
		return cmd.print("")
	}
	return nil
}
