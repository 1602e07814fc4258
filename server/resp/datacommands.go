package resp

import (
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/handlers"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The rows of the commands on data that need a handler. Package handlers runs them.

func keyCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "scan", Arity: -2, Flags: command.ReadOnly | command.Scans, Summary: "Iterates over the keys."}, serve: ofHandlers(handlers.Scan)},
		{Spec: command.Spec{Name: "keys", Arity: 2, Flags: command.ReadOnly | command.Scans, Summary: "Returns all keys of a pattern."}, serve: ofHandlers(handlers.Keys)},
		{Spec: command.Spec{Name: "randomkey", Arity: 1, Flags: command.ReadOnly | command.Scans, Summary: "Returns some key."}, serve: ofHandlers(handlers.RandomKey)},
		{Spec: command.Spec{Name: "dbsize", Arity: 1, Flags: command.ReadOnly | command.Fast, Summary: "Returns the number of keys."}, serve: ofHandlers(handlers.DBSize)},
		{Spec: command.Spec{Name: "flushall", Arity: -1, Flags: command.Write | command.Flushes | command.HiddenKeys, Summary: "Removes all keys."}, serve: ofHandlers(handlers.Flush)},
		{Spec: command.Spec{Name: "flushdb", Arity: -1, Flags: command.Write | command.Flushes | command.HiddenKeys, Summary: "Removes all keys."}, serve: ofHandlers(handlers.Flush)},
		{Spec: command.Spec{Name: "object", Arity: -2, Flags: command.ReadOnly, Keys: command.SecondKey, Use: command.NoUse, Op: handlers.ObjectOp, Summary: "Shows internals of values."}, class: pipeline.Data, subcommands: objectCommands()},
		{Spec: command.Spec{Name: "memory", Arity: -2, Flags: command.ReadOnly, Keys: command.SecondKey, Use: command.NoUse, Summary: "Reports memory usage."}, subcommands: memoryCommands()},
		{Spec: command.Spec{Name: "swapdb", Arity: 3, Flags: command.Write | command.Fast | command.EndsScript, Summary: "Is not supported."}, class: pipeline.Local, serve: failWith(errSwapDB), unsupported: true},
		{Spec: command.Spec{Name: "select"}, class: pipeline.Local, serve: selectDB},
		serving("mget", handlers.MGet),
		serving("del", handlers.Del), serving("unlink", handlers.Del), serving("exists", handlers.Exists), serving("touch", handlers.Exists),
	}
}

const errSwapDB = wire.Error("ERR SWAPDB is not supported: it would rename all keys. Let the clients select the other database")

func selectDB(c *conn, q command.Request, r *wire.Reply) error {
	db, err := q.ParseDB(q.Args[0])
	if err == nil {
		c.session.Select(db)
		r.OK()
	}
	return err
}

func objectCommands() []subcommand {
	return []subcommand{
		{name: "encoding", arity: 3},
		{name: "refcount", arity: 3},
		{name: "idletime", arity: 3},
		{"freq", 3, ofHandlers(handlers.ObjectFreq)},
	}
}

func memoryCommands() []subcommand {
	return []subcommand{
		{"usage", -3, ofHandlers(handlers.MemoryUsage)},
		{"stats", 2, ofAdmin(admin.MemoryStats)},
		{"purge", 2, ofAdmin(admin.MemoryPurge)},
		{"doctor", 2, func(_ *conn, _ command.Request, r *wire.Reply) error { r.Verbatim("Nothing to say."); return nil }},
	}
}

func popCommands() []row {
	return []row{
		serving("blpop", handlers.BlockingPop), serving("brpop", handlers.BlockingPop), serving("blmpop", handlers.BlockingPop),
		serving("bzpopmin", handlers.BlockingPop), serving("bzpopmax", handlers.BlockingPop), serving("bzmpop", handlers.BlockingPop),
		serving("blmove", handlers.BlockingMove), serving("brpoplpush", handlers.BlockingMove),
	}
}

func streamCommands() []row {
	return []row{
		serving("xread", handlers.XRead), serving("xreadgroup", handlers.XRead),
		{Spec: command.Spec{Name: "xgroup"}, class: pipeline.Data, subcommands: subcommandsOf("xgroup")},
		{Spec: command.Spec{Name: "xinfo"}, class: pipeline.Data, subcommands: subcommandsOf("xinfo")},
	}
}

// subcommandsOf returns what container needs to explain a command, or what is wrong with it. Its operation does all the rest.
func subcommandsOf(name string) (list []subcommand) {
	for _, verb := range collection.Names() {
		if sub, ok := strings.CutPrefix(verb, name+"|"); ok {
			arity := collection.Find([]byte(verb)).Arity()
			arity++
			if arity <= 0 {
				arity -= 2
			}
			list = append(list, subcommand{name: sub, arity: arity})
		}
	}
	return list
}

func lockCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "rr.lock", Arity: -3, Flags: command.Write | command.NoMulti, Keys: command.OneKey, Summary: "Takes a lock for a few milliseconds, and returns its token."}, serve: ofHandlers(handlers.Lock)},
		{Spec: command.Spec{Name: "rr.extend", Arity: 4, Flags: command.Write | command.NoMulti, Keys: command.OneKey, Summary: "Extends a lock, if the token still holds it."}, serve: ofHandlers(handlers.Extend)},
		{Spec: command.Spec{Name: "rr.unlock", Arity: 3, Flags: command.Write | command.NoMulti, Keys: command.OneKey, Summary: "Releases a lock, if the token still holds it."}, serve: ofHandlers(handlers.Unlock)},
		{Spec: command.Spec{Name: "rr.fenced", Arity: -4, Flags: command.Write | command.Timed | command.NoMulti, Keys: command.OneKey, Summary: "Executes a command on one key, unless the lock has a newer holder."}, serve: ofHandlers(handlers.Fenced)},
	}
}

// ofHandlers returns a handler of package handlers as one of the table.
func ofHandlers(serve handlers.Handler) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error { return serve(c.handlers, q, r) }
}

// serving adds a handler to a row of package command.
func serving(name string, serve handlers.Handler) row {
	return row{Spec: command.Spec{Name: name}, class: pipeline.Data, serve: ofHandlers(serve)}
}
