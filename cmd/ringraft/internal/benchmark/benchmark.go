// Package benchmark has the command bench. It turns flags into a workload of package bench, and prints or compares the reports.
//
// Invariant: the flags are validated before any load is sent.
package benchmark

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{benchCommand(con)}
}
