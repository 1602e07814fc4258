package resp

import (
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func serverCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "info", Arity: -1, Flags: command.Loading | command.Stale, Summary: "Describes the server."}, serve: ofAdmin(admin.Info)},
		{Spec: command.Spec{Name: "config", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Gets or sets configuration."}, subcommands: adminSubcommands(admin.ConfigCommands())},
		{Spec: command.Spec{Name: "time", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Summary: "Returns the time of the server."}, class: pipeline.Data, serve: timeNow},
		{Spec: command.Spec{Name: "role", Arity: 1, Flags: ofConnection, Summary: "Returns the role of the server."}, class: pipeline.Local, serve: role},
		{Spec: command.Spec{Name: "wait", Arity: 3, Summary: "Reports how many replicas have the writes."}, serve: wait},
		{Spec: command.Spec{Name: "waitaof", Arity: 4, Summary: "Reports on how many disks the writes are."}, serve: waitAOF},
		{Spec: command.Spec{Name: "shutdown", Arity: -1, Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti, Summary: "Stops this node."}, serve: shutdown},
		{Spec: command.Spec{Name: "save", Arity: 1, Flags: command.Admin | command.NoScript | command.NoMulti, Summary: "Writes the dump of ringraft redis-server."}, serve: ofAdmin(admin.Save)},
		{Spec: command.Spec{Name: "bgsave", Arity: -1, Flags: command.Admin | command.NoScript, Summary: "Is SAVE in the background."}, serve: ofAdmin(admin.BackgroundSave)},
		{Spec: command.Spec{Name: "lastsave", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Summary: "Reports when the dump was written."}, class: pipeline.Local, serve: ofAdmin(admin.LastSave)},
		{Spec: command.Spec{Name: "module", Arity: -2, Flags: command.NoScript | command.Loading | command.Stale, Summary: "Reports that there are no modules."}, class: pipeline.Local, subcommands: []subcommand{{"list", 2, listModules}}},
		{Spec: command.Spec{Name: "monitor", Arity: 1, Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti, Summary: "Shows the commands that this node gets."}, serve: monitor},
		{Spec: command.Spec{Name: "slowlog", Arity: -2, Flags: command.Admin | command.Loading | command.Stale | command.NoSlowLog, Summary: "Shows slow commands."}, subcommands: adminSubcommands(admin.SlowLogCommands())},
		{Spec: command.Spec{Name: "hotkeys", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Finds the keys that cause most traffic at this node."}, subcommands: adminSubcommands(admin.HotKeysCommands())},
		{Spec: command.Spec{Name: "latency", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Has no entries."}, subcommands: adminSubcommands(admin.LatencyCommands())},
		{Spec: command.Spec{Name: "cluster", Arity: -2, Flags: command.Loading | command.Stale, Summary: "Describes the cluster to clients in cluster mode."}, subcommands: clusterCommands()},
		{Spec: command.Spec{Name: "command", Arity: -1, Flags: command.Loading | command.Stale, Summary: "Describes commands."}, class: pipeline.Local, serve: commandInfo, subcommands: adminSubcommands(admin.CommandCommands())},
		{Spec: command.Spec{Name: "acl", Arity: -2, Flags: command.NoScript | command.Loading | command.Stale | command.NoSlowLog, Summary: "Describes users."}, subcommands: adminSubcommands(admin.ACLCommands())},
	}
}

func listModules(_ *conn, _ command.Request, r *wire.Reply) error {
	r.Array(0)
	return nil
}

// commandInfo is COMMAND with its subcommands.
func commandInfo(c *conn, q command.Request, r *wire.Reply) error {
	if len(q.Args) == 0 {
		return admin.DescribeCommands(&c.admin, q, r)
	}
	return serveSubcommand(c, q, r)
}
