package main

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
)

func (con *console) redisCommand() *cli.Command {
	return &cli.Command{
		Name:      "redis",
		Usage:     "run a Redis command on a collection or bitmap",
		ArgsUsage: "COMMAND KEY [ARGUMENT…]",
		Description: `Prints the answer, one line per element. docs/redis.md lists all commands. The most common ones are:

  hashes       hset hget hgetall hincrby hdel hlen
  lists        rpush lpush lpop rpop lrange llen
  sets         sadd srem sismember smembers scard
  sorted sets  zadd zrem zscore zrange zpopmin zcard
  streams      xadd xrange xlen xtrim

JSON: {"key","found","version"}, with "number", "value" or "list", as the command answers.
value_base64 and list_base64 replace what is not UTF-8.
Exit code 3: there is no such element. Exit code 4: the key has another type.
` + conditionHelp + `
Examples:
  ringraft redis hset user:7 name ann city Oslo --ttl 30m
  ringraft redis hget user:7 city
  ringraft redis rpush jobs one two --if-absent
  ringraft redis lrange jobs 0 -1
  ringraft redis pfadd visitors ann bob`,
		Flags:  withConditionFlags(&cli.StringFlag{Name: "ttl", Usage: "remove the whole collection after `TIME`, at least 1ms"}, readFlag()),
		Action: con.command(2, anyNumber, doRedisCommand),
	}
}

func doRedisCommand(ctx context.Context, cmd *command, args []string) error {
	key, opts := cmd.key(args[1]), append(cmd.conditions(), cmd.lifetime()...)
	if err := cmd.connect(); err != nil {
		return err
	}
	a, err := cmd.client.Do(ctx, client.CommandOp(args[0], key, args[2:]...), opts...)
	if err != nil {
		return cmd.failure(args[0], key, err)
	}
	return cmd.printAnswer(args[0], key, a)
}

func (cmd *command) printAnswer(name, key string, a client.Answer) error {
	lines, found := a.Lines()
	if !found {
		return fmt.Errorf("%s %s: %w", name, quoted(key), client.ErrNotFound)
	}
	if cmd.inJSON {
		return cmd.printJSON(struct {
			document.KeyField
			document.Answer
		}{newKey(key), document.NewAnswer(a.Elements(), a.Value.Version)})
	}
	for _, line := range lines {
		if err := cmd.print(string(line)); err != nil {
			return err
		}
	}
	return nil
}
