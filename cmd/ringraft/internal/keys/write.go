package keys

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

func setCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "store a value",
		ArgsUsage: "KEY [VALUE]",
		Description: `Stores VALUE, the content of --value-file, or standard input if VALUE is a dash.
Prints the new version of the key.
` + conditionHelp + `
Examples:
  ringraft set greeting hello --ttl 30s
  ringraft set temperature -5
  ringraft set key -- --value
  ringraft set picture --value-file picture.jpg --protect
  gzip -c log | ringraft set log -
  ringraft set lock mine --if-absent --ttl 10s --show
  ringraft set config new --if-version 7`,
		Flags: withConditionFlags(
			&cli.StringFlag{Name: "value-file", Usage: "read the value from `FILE`, or from standard input if that is -"},
			&cli.StringFlag{Name: "ttl", Usage: "remove the key after `TIME`, at least 1ms"},
			&cli.BoolFlag{Name: "keep-ttl", Usage: "keep the time to live and the protection of the old value"},
			&cli.BoolFlag{Name: "protect", Usage: "never evict this value"},
		),
		Action: con.Action(1, 2, set),
	}
}

func set(ctx context.Context, cmd *console.Invocation, args []string) error {
	key, opts := cmd.Key(args[0]), setOptions(&cmd.Flags)
	if cmd.UsageErr != nil {
		return cmd.UsageErr // before it waits for standard input
	}
	value, err := cmd.Value(args[1:])
	if err != nil {
		return err
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	version, err := cmd.Client.Set(ctx, key, value, opts...)
	if err != nil {
		return writeError(cmd, "setting", key, err)
	}
	return printVersion(cmd, key, version)
}

// stored is a key that was written, and its new version.
type stored struct {
	document.KeyField
	Version uint64 `json:"version"`
}

func printVersion(cmd *console.Invocation, key string, version uint64) error {
	return cmd.Show(stored{console.NewKey(key), version}, fmt.Sprintf("version %d", version))
}

func setOptions(f *console.Flags) []client.WriteOption {
	opts := append(conditionOptions(f), ttlOptions(f)...)
	if f.CLI.Bool("keep-ttl") {
		if f.CLI.IsSet("ttl") {
			f.Reject(console.Usagef("--keep-ttl and --ttl cannot be used together"))
		}
		opts = append(opts, client.KeepTTL())
	}
	if f.CLI.Bool("protect") {
		opts = append(opts, client.Protected())
	}
	return opts
}

func delCommand(con *console.Console) *cli.Command {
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
		Action: con.Action(1, op.MaxKeys, del),
	}
}

type deletion struct {
	document.KeyField
	Deleted bool   `json:"deleted"`
	Version uint64 `json:"version,omitempty"` // of the removal
	Error   string `json:"error,omitempty"`
}

func del(ctx context.Context, cmd *console.Invocation, args []string) error {
	keys, opts := cmd.Keys(args), conditionOptions(&cmd.Flags)
	if len(opts) > 0 && len(keys) > 1 {
		cmd.Reject(console.Usagef("a condition needs exactly one KEY, got %d", len(keys)))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	if len(opts) > 0 {
		existed, err := cmd.Client.Delete(ctx, keys[0], opts...)
		if err != nil {
			return writeError(cmd, "removing", keys[0], err)
		}
		return printDeleted(cmd, []client.Result{{Key: keys[0], Existed: existed}})
	}
	results, failed := cmd.Client.DeleteMany(ctx, keys)
	allFailed := !slices.ContainsFunc(results, func(r client.Result) bool { return r.Err == nil })
	if cmd.JSON || !allFailed { // a count of 0 would say that there were none
		if err := printDeleted(cmd, results); err != nil {
			return err
		}
	}
	if console.ExitCode(failed) == console.ExitUnavailable && slices.ContainsFunc(results, func(r client.Result) bool { return r.Existed }) {
		return fmt.Errorf("only some keys were removed: %v", failed) // not wrapped: its exit code would say that nothing happened
	}
	return console.Wrapf(failed, "removing keys")
}

func printDeleted(cmd *console.Invocation, results []client.Result) error {
	count := 0
	deleted := make([]deletion, len(results))
	for i, r := range results {
		deleted[i] = deletion{KeyField: console.NewKey(r.Key), Deleted: r.Existed, Version: r.Value.Version}
		if r.Err != nil {
			deleted[i].Error = r.Err.Error()
		}
		if r.Existed {
			count++
		}
	}
	return printCount(cmd, "deleted", count, deleted)
}

func incrCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "incr",
		Usage:     "increment an integer",
		ArgsUsage: "KEY [N]",
		Description: `Adds N, by default 1, to the 64-bit integer stored at the key, and prints the sum. A key that
does not exist counts as 0. The time to live stays, unless you give --ttl.
Exit code 4: the value is not an integer, or the sum is outside 64 bits, --at-least or
--at-most. With --clamp, the nearer bound is stored instead.
` + conditionHelp + `
Examples:
  ringraft incr visits
  ringraft incr visits -5
  ringraft incr seats -1 --at-least 0
  ringraft incr level 10 --at-most 99 --clamp`,
		Flags: withConditionFlags(
			&cli.StringFlag{Name: "at-least", Usage: "only if the sum is `NUMBER` or more"},
			&cli.StringFlag{Name: "at-most", Usage: "only if the sum is `NUMBER` or less"},
			&cli.BoolFlag{Name: "clamp", Usage: "store the bound if the sum is beyond it"},
			&cli.StringFlag{Name: "ttl", Usage: "remove the key after `TIME`, at least 1ms"},
		),
		Action: con.Action(1, 2, incr),
	}
}

func incr(ctx context.Context, cmd *console.Invocation, args []string) error {
	key, delta := cmd.Key(args[0]), int64(1)
	if len(args) == 2 {
		delta = cmd.ParseInt("N", args[1])
	}
	opts := addOptions(&cmd.Flags)
	if err := cmd.Connect(); err != nil {
		return err
	}
	sum, err := cmd.Client.Add(ctx, key, delta, opts...)
	if err != nil {
		return writeError(cmd, "adding to", key, err)
	}
	return printNumber(cmd, key, sum)
}

func printNumber(cmd *console.Invocation, key string, n int64) error {
	return cmd.Show(struct {
		document.KeyField
		Number int64 `json:"number"`
	}{console.NewKey(key), n}, n)
}

func addOptions(f *console.Flags) []client.WriteOption {
	opts := append(conditionOptions(f), ttlOptions(f)...)
	low, high := int64(math.MinInt64), int64(math.MaxInt64)
	if f.CLI.IsSet("at-least") {
		low = f.ParseInt("--at-least", f.CLI.String("at-least"))
		opts = append(opts, client.AtLeast(low))
	}
	if f.CLI.IsSet("at-most") {
		high = f.ParseInt("--at-most", f.CLI.String("at-most"))
		opts = append(opts, client.AtMost(high))
	}
	if low > high {
		f.Reject(console.Usagef("--at-least is %d, which is more than --at-most, %d", low, high))
	}
	if f.CLI.Bool("clamp") {
		if !f.CLI.IsSet("at-least") && !f.CLI.IsSet("at-most") {
			f.Reject(console.Usagef("--clamp needs --at-least or --at-most"))
		}
		opts = append(opts, client.Clamped())
	}
	return opts
}

// ttlOptions returns the option for --ttl.
func ttlOptions(f *console.Flags) []client.WriteOption {
	if !f.CLI.IsSet("ttl") {
		return nil
	}
	return []client.WriteOption{client.WithTTL(f.TTL("--ttl", f.CLI.String("ttl")))}
}
