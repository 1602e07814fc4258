// Package admin has the commands that inspect and manage a cluster: its nodes, groups, settings, users, certificates and rules.
//
// Invariants:
//   - The cluster carries out a change by itself. A command only requests it and shows its progress, so it may be interrupted.
//   - --dry-run changes nothing.
//   - The text and the JSON of a status come from the same document.
package admin

import (
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// Commands returns the commands that manage a cluster.
func Commands(con *console.Console) []*cli.Command {
	return []*cli.Command{clusterCommand(con), certCommand(con), userCommand(con), ruleCommand(con)}
}

// MonitorCommands returns the commands that monitor a cluster.
func MonitorCommands(con *console.Console) []*cli.Command {
	return []*cli.Command{topCommand(con), hotKeysCommand(con), forecastCommand(con), doctorCommand(con)}
}
