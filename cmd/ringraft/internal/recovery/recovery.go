// Package recovery has the commands that save, check and restore backups, and recover, which works on the data of a stopped node.
// Package internal/backup has the file format. See docs/decisions/0047-backups.md.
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
	return []*cli.Command{snapshotCommand(con), recoverCommand(con)}
}
