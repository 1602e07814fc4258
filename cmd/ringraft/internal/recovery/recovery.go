// Package recovery has the commands on backups and archives, and recover, which works on the data of a stopped node.
// Packages server/transfer/backup and server/transfer/archive have the formats. See docs/decisions/0047-backups.md and 0103-archive.md.
//
// Invariants:
//   - A backup file gets its final name only when it is complete and synced.
//   - A restore stages the new records beside the old ones, and switches only when all have arrived.
package recovery

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{snapshotCommand(con), archiveCommand(con), historyCommand(con), undoCommand(con), recoverCommand(con)}
}
