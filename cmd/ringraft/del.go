package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/op"
)

func (con *console) delCommand() *cli.Command {
	return &cli.Command{
		Name:      "del",
		Usage:     "remove keys",
		ArgsUsage: "KEY…",
		Description: `Prints how many of the keys existed. An absent key is not an error.
JSON: {"deleted","keys":[{"key","deleted","version"}]}. A key that failed has "error".
A condition needs exactly one KEY.
` + conditionHelp + `
Examples:
  ringraft del greeting
  ringraft del a b c -o json
  ringraft del lock --if-value mine`,
		Flags:  withConditionFlags(),
		Action: con.command(1, op.MaxKeys, del),
	}
}

type deletion struct {
	document.KeyField
	Deleted bool   `json:"deleted"`
	Version uint64 `json:"version,omitempty"` // of the removal
	Error   string `json:"error,omitempty"`
}

func del(ctx context.Context, cmd *command, args []string) error {
	keys, opts := cmd.keys(args), cmd.conditions()
	if len(opts) > 0 && len(keys) > 1 {
		cmd.refuse(usagef("a condition needs exactly one KEY, got %d", len(keys)))
	}
	if err := cmd.connect(); err != nil {
		return err
	}
	if len(opts) > 0 {
		existed, err := cmd.client.Delete(ctx, keys[0], opts...)
		if err != nil {
			return cmd.failure("removing", keys[0], err)
		}
		return cmd.printDeleted([]client.Result{{Key: keys[0], Existed: existed}})
	}
	results, failed := cmd.client.DeleteMany(ctx, keys)
	allFailed := !slices.ContainsFunc(results, func(r client.Result) bool { return r.Err == nil })
	if cmd.inJSON || !allFailed { // a count of 0 would say that there were none
		if err := cmd.printDeleted(results); err != nil {
			return err
		}
	}
	if exitCode(failed) == exitUnavailable && slices.ContainsFunc(results, func(r client.Result) bool { return r.Existed }) {
		return fmt.Errorf("only some keys were removed: %v", failed) // not wrapped: its exit code would say that nothing happened
	}
	return wrapf(failed, "removing keys")
}

func (cmd *command) printDeleted(results []client.Result) error {
	count := 0
	deleted := make([]deletion, len(results))
	for i, r := range results {
		deleted[i] = deletion{KeyField: newKey(r.Key), Deleted: r.Existed, Version: r.Value.Version}
		if r.Err != nil {
			deleted[i].Error = r.Err.Error()
		}
		if r.Existed {
			count++
		}
	}
	return cmd.printCount("deleted", count, deleted)
}
