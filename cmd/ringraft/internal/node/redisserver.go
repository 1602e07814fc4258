package node

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/redisstart"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/service"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/tempdata"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/resp/script"
)

// This file is the command redis-server. It runs the same node as the command server, whose flags then come only from the environment.
// See docs/decisions/0105-redis-server.md.

// RedisServerCommand is the name of the command, and of a link to the program that runs it.
const RedisServerCommand = "redis-server"

func redisServerCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      RedisServerCommand,
		Usage:     "run one node in place of Redis",
		ArgsUsage: "[FILE] [--DIRECTIVE VALUE…]… [-]",
		Description: `It takes a redis.conf and the arguments of Redis, with Redis's defaults. A - reads directives from
standard input. A link to this program with the name redis-server or valkey-server does the same.

The first start loads Redis's dump or append-only files. SAVE and BGSAVE write the dump.
The environment can set the flags of ringraft server, such as RINGRAFT_ARCHIVE.

Examples:
  ringraft redis-server /etc/redis/redis.conf
  ringraft redis-server /etc/redis/redis.conf --cache
  ringraft redis-server --port 6380 --dir /var/lib/redis --maxmemory 2gb`,
		SkipFlagParsing: true,
		Action:          func(c *cli.Context) error { return runRedisServer(c, con) },
	}
}

func runRedisServer(c *cli.Context, con *console.Console) (err error) {
	args := c.Args().Slice()
	if len(args) > 0 && (args[0] == "--version" || args[0] == "-v") {
		return con.Print(fmt.Sprintf("Redis server v=%s bits=%d ringraft=%s", script.RedisVersion, strconv.IntSize, server.Version()))
	}
	process := &redisProcess{}
	_, isDaemon := con.LookupEnv(service.DaemonVariable)
	if isDaemon {
		process.parent = service.OpenParent()
	}
	defer func() { process.end(err) }()

	var stdin bytes.Buffer // for a daemon
	conf, err := redisconf.Load(args, io.TeeReader(con.Stdin, &stdin))
	if err != nil {
		return console.Usagef("%w", err)
	}
	if conf.Systemd {
		process.systemd, _ = con.LookupEnv("NOTIFY_SOCKET")
	}
	if conf.Daemonize && !isDaemon && process.systemd == "" {
		return service.StartDaemon(append([]string{RedisServerCommand}, args...), &stdin)
	}
	if err := os.Chdir(conf.Dir); err != nil {
		return console.Usagef("%w", conf.Errorf("dir", "%w", err))
	}
	parsed := new(server.Config)
	cmd, err := serverInvocation(c, con, parsed)
	if err != nil {
		return err
	}
	if err := process.begin(cmd, conf); err != nil {
		return console.Usagef("%w", err)
	}
	return serveAsRedis(c.Context, cmd, parsed, conf, process)
}

// serverInvocation returns the flags of the command server, as the environment sets them.
func serverInvocation(parent *cli.Context, con *console.Console, parsed *server.Config) (*console.Invocation, error) {
	command := serverCommand(con, parsed)
	set := flag.NewFlagSet(command.Name, flag.ContinueOnError)
	for _, f := range command.Flags {
		if err := f.Apply(set); err != nil {
			return nil, err
		}
	}
	c := cli.NewContext(parent.App, set, nil)
	c.Command = command
	err := command.Before(c)
	defaults := map[string]string{"resp-mode": "standalone", "data": defaultData}
	if sizing.Available(os.DirFS("/")) > 0 {
		defaults["memory"] = "auto"
	}
	for name, value := range defaults {
		if !c.IsSet(name) {
			err = errors.Join(err, c.Set(name, value))
		}
	}
	return &console.Invocation{Console: con, Flags: console.Flags{CLI: c}}, err
}

func serveAsRedis(ctx context.Context, cmd *console.Invocation, parsed *server.Config, conf *redisconf.Config, process *redisProcess) error {
	if conf.Has("cache") {
		if err := cmd.CLI.Set("cache", strconv.FormatBool(conf.Cache)); err != nil {
			return err
		}
	}
	cfg, err := newServerConfig(cmd.CLI, parsed)
	if err != nil {
		return err
	}
	cfg.Logger = process.log
	warnOfUnknownVariables(cmd.Console, cfg.Logger)
	if len(conf.Needless) > 0 {
		cfg.Logger.Info("these directives are needless here, and have no effect", "directives", strings.Join(conf.Needless, " "))
	}
	node := &redisNode{conf: conf, env: cmd.CLI, cfg: cfg, directives: redisconf.NewRuntime(conf, &process.logLevel)}
	release, err := node.openData()
	if err != nil {
		return err
	}
	err = node.configure()
	if err == nil {
		node.plan.Listening = process.listening
		node.plan.Serving = process.serving
		err = superviseNode(ctx, cmd, node.cfg, node.start, supervisor{systemd: process.systemd})
	}
	if failure := release(); failure != nil {
		return errors.Join(err, fmt.Errorf("emptying the data directory: %w", failure))
	}
	return err
}

// checkRedisFiles is for the command server, which loads no files of Redis.
func checkRedisFiles(data string, log *slog.Logger) error {
	if err := tempdata.Keep(data); err != nil {
		return err
	}
	if !redisstart.IsNew(data) {
		return redisstart.CheckLoaded(data)
	}
	for _, dir := range []string{data, filepath.Dir(filepath.Clean(data))} {
		if path := redisstart.AnyFile(dir); path != "" {
			log.Warn("a file of Redis is not loaded: use ringraft import, or start ringraft redis-server with a new data directory", "file", path)
		}
	}
	return redisstart.CheckLoaded(data)
}
