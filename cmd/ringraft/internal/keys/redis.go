package keys

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
)

func redisCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "redis",
		Usage:     "run a Redis command on a collection or bitmap",
		ArgsUsage: "COMMAND KEY [ARGUMENT…]",
		Description: `Prints the reply, one line per element. docs/redis.md lists all commands. The most common ones are:

  hashes       hset hget hgetall hincrby hdel hlen
  lists        rpush lpush lpop rpop lrange llen
  sets         sadd srem sismember smembers scard
  sorted sets  zadd zrem zscore zrange zpopmin zcard
  streams      xadd xrange xlen xtrim

JSON: {"key","found","version"}, with "number", "value" or "list", depending on the reply.
value_base64 and list_base64 replace data that is not UTF-8.
Exit code 3: there is no such element. Exit code 4: the key has another type.
` + conditionHelp + `
Examples:
  ringraft redis hset user:7 name ann city Oslo --ttl 30m
  ringraft redis hget user:7 city
  ringraft redis rpush jobs one two --if-absent
  ringraft redis lrange jobs 0 -1
  ringraft redis pfadd visitors ann bob`,
		Flags:  withConditionFlags(&cli.StringFlag{Name: "ttl", Usage: "remove the whole collection after `TIME`, at least 1ms"}, console.ReadFlag()),
		Action: con.Action(2, console.AnyNumber, doRedisCommand),
	}
}

func doRedisCommand(ctx context.Context, cmd *console.Invocation, args []string) error {
	key, opts := cmd.Key(args[1]), append(conditionOptions(&cmd.Flags), ttlOptions(&cmd.Flags)...)
	if err := cmd.Connect(); err != nil {
		return err
	}
	a, err := cmd.Client.Do(ctx, client.CommandOp(args[0], key, args[2:]...), opts...)
	if err != nil {
		return writeError(cmd, args[0], key, err)
	}
	return printAnswer(cmd, args[0], key, a)
}

func printAnswer(cmd *console.Invocation, name, key string, a client.Answer) error {
	lines, found := a.Lines()
	if !found {
		return fmt.Errorf("%s %s: %w", name, console.Quoted(key), client.ErrNotFound)
	}
	if cmd.JSON {
		return cmd.PrintJSON(struct {
			document.KeyField
			document.Answer
		}{console.NewKey(key), document.NewAnswer(direct.Elements(a), a.Value.Version)})
	}
	for _, line := range lines {
		if err := cmd.Print(string(line)); err != nil {
			return err
		}
	}
	return nil
}
