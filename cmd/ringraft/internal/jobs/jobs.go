// Package jobs has the commands that coordinate work: locks, reservations, elections, rate limits, queues, outboxes, sagas
// and reconciliation. Many of them run a program of the user.
//
// Invariants:
//   - A program is stopped when the lease that it runs under is lost.
//   - Stopping a program also stops its descendants. They are killed if they outlast killWait.
package jobs

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands of this package.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{
		lockCommand(con),
		reserveCommand(con),
		onceCommand(con),
		electCommand(con),
		limitCommand(con),
		queueCommand(con),
		outboxCommand(con),
		sagaCommand(con),
		reconcileCommand(con),
	}
}
