package resp

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func serverCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "info", Arity: -1, Flags: command.Loading | command.Stale, Summary: "Describes the server."}, serve: serverInfo},
		{Spec: command.Spec{Name: "config", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Gets or sets configuration."}, subcommands: configCommands()},
		{Spec: command.Spec{Name: "time", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Summary: "Returns the time of the server."}, serve: timeNow},
		{Spec: command.Spec{Name: "role", Arity: 1, Flags: ofConnection, Summary: "Returns the role of the server."}, serve: role},
		{Spec: command.Spec{Name: "wait", Arity: 3, Summary: "Reports how many replicas have the writes."}, serve: wait},
		{Spec: command.Spec{Name: "waitaof", Arity: 4, Summary: "Reports on how many disks the writes are."}, serve: waitAOF},
		{Spec: command.Spec{Name: "bgsave", Arity: -1, Flags: command.Admin | command.NoScript, Summary: "Succeeds if all writes are on disk."}, serve: backgroundSave},
		{Spec: command.Spec{Name: "lastsave", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Summary: "Reports up to when all writes are on disk."}, serve: lastSave},
		{Spec: command.Spec{Name: "module", Arity: -2, Flags: command.NoScript | command.Loading | command.Stale, Summary: "Reports that there are no modules."}, subcommands: []subcommand{{"list", 2, listModules}}},
		{Spec: command.Spec{Name: "monitor", Arity: 1, Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti, Summary: "Shows the commands that this node gets."}, serve: monitor},
		{Spec: command.Spec{Name: "slowlog", Arity: -2, Flags: command.Admin | command.Loading | command.Stale | command.NoSlowLog, Summary: "Shows slow commands."}, subcommands: slowLogCommands()},
		{Spec: command.Spec{Name: "hotkeys", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Finds the keys that cause most traffic at this node."}, subcommands: hotKeysCommands()},
		{Spec: command.Spec{Name: "latency", Arity: -2, Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Summary: "Has no entries."}, subcommands: latencyCommands()},
		{Spec: command.Spec{Name: "cluster", Arity: -2, Flags: command.Loading | command.Stale, Summary: "Describes the cluster to clients in cluster mode."}, subcommands: clusterCommands()},
		{Spec: command.Spec{Name: "command", Arity: -1, Flags: command.Loading | command.Stale, Summary: "Describes commands."}, serve: commandInfo, subcommands: commandCommands()},
		{Spec: command.Spec{Name: "acl", Arity: -2, Flags: command.NoScript | command.Loading | command.Stale | command.NoSlowLog, Summary: "Describes users."}, subcommands: aclCommands()},
	}
}

// savesEachWrite reports whether the setting durability is disk.
func (s *Server) savesEachWrite() bool { return s.cfg.Cluster.Map().Settings.Durability == 0 }

// backgroundSave has nothing left to do. Programs then wait for a later LASTSAVE.
func backgroundSave(c *conn, q command.Request, r *wire.Reply) error {
	switch {
	case len(q.Args) > 1 || len(q.Args) == 1 && !strings.EqualFold(string(q.Args[0]), "schedule"):
		return wire.ErrSyntax
	case !c.server.savesEachWrite():
		return wire.Error("ERR BGSAVE needs the setting durability disk. For a copy of the data, use ringraft snapshot save")
	}
	r.Simple("Background saving started")
	return nil
}

func lastSave(c *conn, _ command.Request, r *wire.Reply) error {
	r.Integer(c.server.lastSaved().Unix())
	return nil
}

// lastSaved returns the time up to which all writes are on disk.
func (s *Server) lastSaved() time.Time {
	if s.savesEachWrite() {
		return time.Now()
	}
	return s.started // as in a Redis that has never saved
}

func listModules(_ *conn, _ command.Request, r *wire.Reply) error {
	r.Array(0)
	return nil
}
