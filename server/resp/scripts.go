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
		{Spec: command.Spec{Name: "script", Arity: -2, Flags: command.NoScript | command.ForScripts, Summary: "Keeps Lua scripts."}, class: pipeline.Local, barriers: []string{"exists", "flush"}, subcommands: []subcommand{
			{"exists", -3, scriptExists},
			{"flush", -2, scriptFlush},
			{"kill", 2, scriptKill},
			{"load", 3, scriptLoad},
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
	ctx, cancel := c.limited()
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
	ctx, cancel := c.limited()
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
		{Spec: command.Spec{Name: "function", Arity: -2, Flags: command.NoScript | command.ForScripts, Summary: "Keeps libraries of functions."}, subcommands: []subcommand{
			{"load", -3, forAdmins(ofFunctions((*functions.Store).Load))},
			{"delete", 3, forAdmins(ofFunctions((*functions.Store).Delete))},
			{"flush", -2, forAdmins(ofFunctions((*functions.Store).Flush))},
			{"restore", -3, forAdmins(ofFunctions((*functions.Store).Restore))},
			{"dump", 2, ofFunctions((*functions.Store).Dump)},
			{"list", -2, ofFunctions((*functions.Store).List)},
			{"stats", 2, ofFunctions((*functions.Store).Stats)},
			{"kill", 2, scriptKill},
		}},
	}
}

// ofFunctions returns a subcommand of package functions as a handler of the table.
func ofFunctions(serve func(*functions.Store, *session.Session, command.Request, *wire.Reply) error) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		return serve(c.server.functions, c.session, q, r)
	}
}
