package resp

import (
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/functions"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func scriptCommands() []row {
	return []row{
		{Name: "script", Arity: -2, Summary: "Manages the cache of Lua scripts.",
			Flags: command.NoScript | command.ForScripts, class: pipeline.Local, subcommands: []subcommand{
				{Name: "exists", Arity: -3, Summary: "Checks which scripts are cached.",
					Traits: command.Barrier, Tips: "request_policy:all_shards response_policy:agg_logical_and", serve: scriptExists},
				{Name: "flush", Arity: -2, Summary: "Empties the cache of scripts.",
					Traits: command.SharesState | command.Barrier, Tips: "request_policy:all_nodes response_policy:all_succeeded", serve: scriptFlush},
				{Name: "kill", Arity: 2, Summary: "Stops a script that holds a prefix lock.",
					Tips: "request_policy:all_shards response_policy:one_succeeded", Shown: "+allow_busy", serve: scriptKill},
				{Name: "load", Arity: 3, Summary: "Compiles and caches a script, and replies with its SHA-1.",
					Tips: "request_policy:all_nodes response_policy:all_succeeded", Shown: "+stale", serve: scriptLoad},
			}},
	}
}

func scriptExists(c *conn, q command.Request, r *wire.Reply) error {
	r.Array(len(q.Args) - 1)
	for _, sha := range q.Args[1:] {
		r.Flag(c.server.scripts.Find(string(sha)) != nil)
	}
	return nil
}

func scriptFlush(c *conn, q command.Request, r *wire.Reply) error {
	if !command.IsFlushMode(q.Args[1:]) {
		return wire.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	ctx, cancel := c.session.Time.Usual()
	defer cancel()
	c.server.scripts.Flush(ctx)
	r.OK()
	return nil
}

// scriptKill ends only scripts under a prefix lock. Others hold up nobody, and end with their connection.
func scriptKill(c *conn, _ command.Request, r *wire.Reply) error {
	found := c.server.executor.Kill(c.session.User())
	if !found {
		return wire.Error("NOTBUSY No scripts in execution right now.")
	}
	r.OK()
	return nil
}

func scriptLoad(c *conn, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.session.Time.Usual()
	defer cancel()
	s, err := c.server.scripts.Load(ctx, string(q.Args[1]), c.session.User())
	if err == nil {
		c.pipeline.ShareScript(s.Text)
		r.Text(s.SHA)
	}
	return err
}

func functionCommands() []row {
	return []row{
		{Name: "function", Arity: -2, Summary: "Manages the libraries of functions.",
			Flags: command.NoScript | command.ForScripts, subcommands: []subcommand{
				{Name: "load", Arity: -3, ACL: "write", Summary: "Compiles a library, and stores it in the cluster.",
					Traits: command.Lasting | command.SharesState | command.ForAdmins, Tips: "request_policy:all_shards response_policy:all_succeeded", Shown: "+denyoom",
					serve: ofFunctions((*functions.Store).Load)},
				{Name: "delete", Arity: 3, ACL: "write", Summary: "Removes one library.",
					Traits: command.Lasting | command.SharesState | command.ForAdmins, Tips: "request_policy:all_shards response_policy:all_succeeded",
					serve: ofFunctions((*functions.Store).Delete)},
				{Name: "flush", Arity: -2, ACL: "write", Summary: "Removes all libraries.",
					Traits: command.Lasting | command.SharesState | command.ForAdmins, Tips: "request_policy:all_shards response_policy:all_succeeded",
					serve: ofFunctions((*functions.Store).Flush)},
				{Name: "restore", Arity: -3, ACL: "write", Summary: "Stores the libraries from FUNCTION DUMP.",
					Traits: command.Lasting | command.SharesState | command.ForAdmins, Tips: "request_policy:all_shards response_policy:all_succeeded", Shown: "+denyoom",
					serve: ofFunctions((*functions.Store).Restore)},
				{Name: "dump", Arity: 2, Summary: "Encodes all libraries for FUNCTION RESTORE.", serve: ofFunctions((*functions.Store).Dump)},
				{Name: "list", Arity: -2, Summary: "Describes the libraries and their functions.",
					Tips: "nondeterministic_output_order", serve: ofFunctions((*functions.Store).List)},
				{Name: "stats", Arity: 2, Summary: "Counts the libraries and functions.",
					Tips: "nondeterministic_output request_policy:all_shards response_policy:special", Shown: "+allow_busy",
					serve: ofFunctions((*functions.Store).Stats)},
				{Name: "kill", Arity: 2, Summary: "Is SCRIPT KILL.",
					Tips: "request_policy:all_shards response_policy:one_succeeded", Shown: "+allow_busy", serve: scriptKill},
			}},
	}
}

// ofFunctions returns a subcommand of package functions as a handler of the table.
func ofFunctions(serve func(*functions.Store, *session.Session, command.Request, *wire.Reply) error) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		return serve(c.server.functions, c.session, q, r)
	}
}
