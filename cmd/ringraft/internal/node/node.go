// Package node has the commands that run nodes: server and redis-server run one in this process, and dev runs a cluster of child processes.
//
// Invariants:
//   - A flag overrides the environment, which overrides the configuration file.
//   - Process-wide state, such as signal handlers and the garbage collector's limit, is set here and not in package server.
//   - dev stops the nodes that it has started before it returns.
package node

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{serverCommand(con, new(server.Config)), devCommand(con), redisServerCommand(con)}
}
