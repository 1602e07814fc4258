package resp

import (
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func serverCommands() []command {
	return []command{
		{name: "info", arity: -1, flags: "loading stale", serve: serverInfo, summary: "Tells of the server."},
		{name: "config", arity: -2, flags: "admin noscript loading stale", subcommands: configCommands(), summary: "Tells or changes settings."},
		{name: "time", arity: 1, flags: "loading stale fast", serve: timeNow, summary: "Returns the time of the server."},
		{name: "role", arity: 1, flags: "noscript loading stale fast", serve: role, summary: "Returns the role of the server."},
		{name: "wait", arity: 3, flags: "noscript", serve: wait, summary: "Tells how many replicas have the writes."},
		{name: "waitaof", arity: 4, flags: "noscript", serve: waitAOF, summary: "Tells on how many disks the writes are."},
		{name: "slowlog", arity: -2, flags: "admin loading stale", subcommands: slowLogCommands(), summary: "Tells of commands that took long."},
		{name: "hotkeys", arity: -2, flags: "admin noscript loading stale", subcommands: hotKeysCommands(), summary: "Finds the keys that cause most traffic at this node."},
		{name: "latency", arity: -2, flags: "admin noscript loading stale", subcommands: latencyCommands(), summary: "Has no entries."},
		{name: "acl", arity: -2, flags: "noscript loading stale", subcommands: aclCommands(), summary: "Tells of users."},
	}
}

// role answers as a Redis master without replicas, because every node takes all commands.
func role(_ *conn, _ query, r *wire.Reply) error {
	r.Array(3)
	r.Text("master")
	r.Integer(0)
	r.Array(0)
	return nil
}

// wait answers at once, because every answered write is on the disks of a majority.
func wait(c *conn, q query, r *wire.Reply) error {
	_, ok1 := number.ParseInteger(q.args[0])
	timeout, ok2 := number.ParseInteger(q.args[1])
	switch {
	case !ok1:
		return wire.ErrNotInteger
	case !ok2:
		return wire.Error("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return wire.Error("ERR timeout is negative")
	}
	r.Integer(c.majority())
	return nil
}

func waitAOF(c *conn, q query, r *wire.Reply) error {
	for _, a := range q.args {
		if n, ok := number.ParseInteger(a); !ok || n < 0 {
			return wire.ErrNotInteger
		}
	}
	r.Array(2)
	r.Integer(1)
	r.Integer(c.majority())
	return nil
}
