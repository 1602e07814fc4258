package resp

import (
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/handlers"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The rows of the commands on data that need a handler. Package handlers runs them.

func keyCommands() []row {
	return []row{
		{Name: "scan", Arity: -2, Summary: "Lists the keys step by step, with a cursor.",
			Flags: command.ReadOnly | command.Scans, Tips: "nondeterministic_output request_policy:special response_policy:special",
			serve: ofHandlers(handlers.Scan)},
		{Name: "keys", Arity: 2, ACL: "dangerous", Summary: "Lists all keys that match a pattern.",
			Flags: command.ReadOnly | command.Scans, Tips: "request_policy:all_shards nondeterministic_output_order", serve: ofHandlers(handlers.Keys)},
		{Name: "randomkey", Arity: 1, Summary: "Picks a key at random.",
			Flags: command.ReadOnly | command.Scans, Tips: "request_policy:all_shards response_policy:special nondeterministic_output",
			serve: ofHandlers(handlers.RandomKey)},
		{Name: "dbsize", Arity: 1, ACL: "keyspace", Summary: "Counts the keys of the selected database.",
			Flags: command.ReadOnly | command.Fast | command.CountsAllKeys, Tips: "request_policy:all_shards response_policy:agg_sum",
			serve: ofHandlers(handlers.DBSize)},
		{Name: "flushall", Arity: -1, ACL: "keyspace dangerous", Summary: "Empties all databases.",
			Flags: command.Write | command.Flushes | command.HiddenKeys, Traits: command.SharesState,
			Tips: "request_policy:all_shards response_policy:all_succeeded", serve: ofHandlers(handlers.Flush)},
		{Name: "flushdb", Arity: -1, ACL: "keyspace dangerous", Summary: "Empties the selected database.",
			Flags: command.Write | command.Flushes | command.HiddenKeys, Tips: "request_policy:all_shards response_policy:all_succeeded",
			serve: ofHandlers(handlers.Flush)},
		{Name: "object", Arity: -2, ACL: "keyspace", Summary: "Shows how a key is stored.",
			Flags: command.ReadOnly | command.NoMissEvent, Keys: command.SecondKey, KeyFlags: "RO access", Use: command.NoUse, Op: handlers.ObjectOp,
			class: pipeline.Data, subcommands: objectCommands()},
		{Name: "memory", Arity: -2, Summary: "Reports how memory is used.",
			Flags: command.ReadOnly, NotIn: "read", Keys: command.SecondKey, KeyFlags: "RO access", Use: command.NoUse, Sources: command.NoSources,
			subcommands: memoryCommands()},
		{Name: "swapdb", Arity: 3, ACL: "keyspace dangerous", Summary: "Is not supported.",
			Flags: command.Write | command.Fast | command.EndsScript, Traits: command.SharesState, CheckInCluster: command.RefuseInCluster,
			class: pipeline.Local, serve: failWith(errSwapDB), unsupported: true},
		{Name: "select", class: pipeline.Local, serve: selectDB},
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
		{Name: "encoding", Arity: 3, Summary: "Names an encoding that Redis has for such a value.",
			Keys: command.SecondKey, KeyFlags: "RO", Tips: "nondeterministic_output"},
		{Name: "refcount", Arity: 3, Summary: "Is 1 for any key that exists.", Keys: command.SecondKey, KeyFlags: "RO", Tips: "nondeterministic_output"},
		{Name: "idletime", Arity: 3, Summary: "Is 0 for any key that exists.", Keys: command.SecondKey, KeyFlags: "RO", Tips: "nondeterministic_output"},
		{Name: "freq", Arity: 3, Summary: "Shows how often this node's clients use a key.",
			Keys: command.SecondKey, KeyFlags: "RO", Tips: "nondeterministic_output", serve: ofHandlers(handlers.ObjectFreq)},
	}
}

func memoryCommands() []subcommand {
	return []subcommand{
		{Name: "usage", Arity: -3, ACL: "read", Summary: "Shows how many bytes of maxmemory a key takes.",
			Keys: command.SecondKey, KeyFlags: "RO", serve: ofHandlers(handlers.MemoryUsage)},
		{Name: "stats", Arity: 2, Summary: "Shows figures about memory.",
			Tips: "nondeterministic_output request_policy:all_shards response_policy:special", Shown: "-readonly", serve: ofAdmin(admin.MemoryStats)},
		{Name: "purge", Arity: 2, Summary: "Asks this node to give free memory back.",
			Tips: "request_policy:all_shards response_policy:all_succeeded", Shown: "-readonly", serve: ofAdmin(admin.MemoryPurge)},
		{Name: "doctor", Arity: 2, Summary: "Says that it has no advice.",
			Tips: "nondeterministic_output request_policy:all_shards response_policy:special", Shown: "-readonly",
			serve: func(_ *conn, _ command.Request, r *wire.Reply) error { r.Verbatim("Nothing to say."); return nil }},
	}
}

func blockingCommands() []row {
	return []row{
		serving("blpop", handlers.BlockingPop), serving("brpop", handlers.BlockingPop), serving("blmpop", handlers.BlockingPop),
		serving("bzpopmin", handlers.BlockingPop), serving("bzpopmax", handlers.BlockingPop), serving("bzmpop", handlers.BlockingPop),
		serving("blmove", handlers.BlockingMove), serving("brpoplpush", handlers.BlockingMove),
		serving("xread", handlers.XRead), serving("xreadgroup", handlers.XRead),
	}
}

func lockCommands() []row {
	return []row{
		{Name: "rr.lock", Arity: -3, Summary: "Takes a lock for some milliseconds, and replies with its token.",
			Flags: command.Write | command.NoMulti, Keys: command.OneKey, KeyFlags: "RW access update", Sources: command.NoSources,
			Claim: command.ClaimRemoval, serve: ofHandlers(handlers.Lock)},
		{Name: "rr.extend", Arity: 4, Summary: "Extends a lock, if the token still holds it.",
			Flags: command.Write | command.NoMulti, Keys: command.OneKey, KeyFlags: "RW access update", Sources: command.NoSources,
			Claim: command.ClaimRemoval, serve: ofHandlers(handlers.Extend)},
		{Name: "rr.unlock", Arity: 3, Summary: "Releases a lock, if the token still holds it.",
			Flags: command.Write | command.NoMulti, Keys: command.OneKey, KeyFlags: "RW access update", Sources: command.NoSources,
			Claim: command.ClaimRemoval, serve: ofHandlers(handlers.Unlock)},
		{Name: "rr.fenced", Arity: -4, Summary: "Runs a write of one key, unless the lock has a newer holder.",
			Flags: command.Write | command.Timed | command.NoMulti, Keys: command.OneKey, KeyFlags: "RW access update", Sources: command.NoSources,
			Claim: command.ClaimRemoval, serve: ofHandlers(handlers.Fenced)},
	}
}

// ofHandlers returns a handler of package handlers as one of the table.
func ofHandlers(serve handlers.Handler) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error { return serve(c.handlers, q, r) }
}

// serving adds a handler to a row of package command.
func serving(name string, serve handlers.Handler) row {
	return row{Name: name, class: pipeline.Data, serve: ofHandlers(serve)}
}
