package resp

import (
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func serverCommands() []row {
	return []row{
		{Name: "info", Arity: -1, ACL: "dangerous", Summary: "Reports the state and the counters of the server.",
			Flags: command.Loading | command.Stale, Tips: "nondeterministic_output request_policy:all_shards response_policy:special",
			serve: ofAdmin(admin.Info)},
		{Name: "config", Arity: -2, Summary: "Reads and changes the configuration.",
			Flags:       command.Admin | command.NoScript | command.Loading | command.Stale | command.HasSecretSettings,
			subcommands: adminSubcommands(admin.ConfigCommands())},
		{Name: "time", Arity: 1, Summary: "Shows the time of the cluster.",
			Flags: command.Loading | command.Stale | command.Fast | command.Stateless, Tips: "nondeterministic_output", class: pipeline.Data,
			serveAnywhere: timeNow},
		{Name: "role", Arity: 1, ACL: "admin dangerous", Summary: "Says whether the server acts as a master or as a replica.",
			Flags: ofConnection, Traits: command.ForTenants, Shown: "-admin", class: pipeline.Local, serve: role},
		{Name: "wait", Arity: 3, ACL: "connection", Summary: "Reports how many replicas have the writes.",
			Tips: "request_policy:all_shards response_policy:agg_min", Shown: "+blocking", serve: wait},
		{Name: "waitaof", Arity: 4, ACL: "connection", Summary: "Reports on how many disks the writes are.",
			Tips: "request_policy:all_shards response_policy:agg_min", Shown: "+blocking", serve: waitAOF},
		{Name: "shutdown", Arity: -1, Summary: "Stops this node.",
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti, Shown: "+allow_busy", serve: shutdown},
		{Name: "save", Arity: 1, Summary: "Writes the dump of ringraft redis-server.",
			Flags: command.Admin | command.NoScript | command.NoMulti, Shown: "+no_async_loading", serve: ofAdmin(admin.Save)},
		{Name: "bgsave", Arity: -1, Summary: "Starts SAVE, and does not wait for it.",
			Flags: command.Admin | command.NoScript, Shown: "+no_async_loading", serve: ofAdmin(admin.BackgroundSave)},
		{Name: "lastsave", Arity: 1, ACL: "admin dangerous", Summary: "Shows when the dump was written.",
			Flags: command.Loading | command.Stale | command.Fast, Traits: command.ForTenants, Tips: "nondeterministic_output", Shown: "-admin",
			class: pipeline.Local, serve: ofAdmin(admin.LastSave)},
		{Name: "module", Arity: -2, ACL: "admin dangerous", Summary: "Reports that there are no modules.",
			Flags: command.NoScript | command.Loading | command.Stale, class: pipeline.Local, subcommands: []subcommand{
				{Name: "list", Arity: 2, Summary: "Is always empty.",
					Traits: command.ForTenants, Tips: "nondeterministic_output_order", Shown: "-stale", serve: listModules},
			}},
		{Name: "monitor", Arity: 1, Summary: "Shows the commands that this node gets, as they come.",
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti, Shown: "-no_multi", serve: monitor},
		{Name: "slowlog", Arity: -2, Summary: "Keeps the commands that took long at this node.",
			Flags: command.Admin | command.Loading | command.Stale | command.NoSlowLog, subcommands: adminSubcommands(admin.SlowLogCommands())},
		{Name: "hotkeys", Arity: -2, Summary: "Finds the keys that cause most traffic at this node.",
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale, subcommands: adminSubcommands(admin.HotKeysCommands())},
		{Name: "latency", Arity: -2, Summary: "Reports how long commands take.",
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale, subcommands: adminSubcommands(admin.LatencyCommands())},
		{Name: "cluster", Arity: -2, Summary: "Describes the cluster to clients in cluster mode.",
			Flags: command.Loading | command.Stale, subcommands: clusterCommands()},
		{Name: "command", Arity: -1, ACL: "connection", Summary: "Describes the commands of this server.",
			Flags: command.Loading | command.Stale, Tips: "nondeterministic_output_order", class: pipeline.Local, serve: commandInfo,
			subcommands: adminSubcommands(admin.CommandCommands())},
		{Name: "acl", Arity: -2, Summary: "Manages users and their rights.",
			Flags: command.NoScript | command.Loading | command.Stale | command.NoSlowLog, subcommands: adminSubcommands(admin.ACLCommands())},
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
