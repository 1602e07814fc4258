// Package keys has the commands that read and write keys, and resolve, which asks for the outcome of a write.
//
// Invariants:
//   - Keys and values are bytes. JSON output uses base64 for those that are not UTF-8.
//   - A write whose condition fails changes nothing, and has exit code 4.
//   - resolve prints a result with the same code as the command that sent the write.
package keys

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{
		getCommand(con),
		setCommand(con),
		delCommand(con),
		existsCommand(con),
		expireCommand(con),
		ttlCommand(con),
		incrCommand(con),
		txnCommand(con),
		resolveCommand(con),
		redisCommand(con),
		elementsCommand(con),
		scanCommand(con),
		watchCommand(con),
	}
}
