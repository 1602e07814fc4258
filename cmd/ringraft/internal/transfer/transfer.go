// Package transfer has the commands that move records into and out of a cluster: import, export and migrate. The file formats are
// in cmd/ringraft/internal/recordfile and internal/redis/rdb, and live migration is in cmd/ringraft/internal/migrate.
//
// Invariants:
//   - The lines of one key are stored in the order of the file.
//   - An invalid line is reported, and does not stop the import.
//   - Every line up to the watermark has been stored or reported, so an import can resume there.
package transfer

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{importCommand(con), exportCommand(con), migrateCommand(con)}
}
