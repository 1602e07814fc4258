package admin

import (
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// noteSlow adds a command to the node's slow log if it took long. stages are the parts of the time that are known.
// Redis does not count the disks and the other nodes.
func (c *Client) noteSlow(q *command.Request, queued []command.Request, took time.Duration, stages clusterop.Stages) {
	if q.Has(command.NoSlowLog) || !c.Server.Requests.Wants(took) {
		return
	}
	r := reqlog.Request{Front: "redis", Words: reqlog.Shorten(q.Name, redactedArgs(q)...), Name: c.Session.Label().Name, Took: took}
	r.Log = time.Duration(stages.Log) * time.Microsecond
	r.Apply = time.Duration(stages.Apply) * time.Microsecond
	keys := q.AppendUsedKeys(nil)
	for i := range queued {
		keys = queued[i].AppendUsedKeys(keys)
	}
	r.Keys = reqlog.FirstKeys(keys...)
	r.Client = c.Address()
	c.Server.Requests.Add(r)
}

// SlowLogCommands returns the subcommands of SLOWLOG.
func SlowLogCommands() []Subcommand {
	return []Subcommand{
		{Name: "get", Arity: -2, Summary: "Shows the newest entries.", Tips: "request_policy:all_nodes nondeterministic_output", Serve: slowLogGet},
		{Name: "len", Arity: 2, Summary: "Counts the entries.",
			Tips: "request_policy:all_nodes response_policy:agg_sum nondeterministic_output", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
				r.Integer(int64(c.Server.Requests.Len()))
				return nil
			}},
		{Name: "reset", Arity: 2, Summary: "Drops all entries.",
			Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
				c.Server.Requests.Reset()
				r.OK()
				return nil
			}},
	}
}

// slowLogGet takes the number of entries. -1 means all.
func slowLogGet(c *Client, q command.Request, r *wire.Reply) error {
	wanted := int64(10)
	if len(q.Args) > 2 {
		return wire.Error("ERR unknown subcommand or wrong number of arguments for '" + string(q.Args[0]) + "'. Try SLOWLOG HELP.")
	}
	if len(q.Args) == 2 {
		n, ok := number.ParseInteger(q.Args[1])
		if !ok || n < -1 {
			return wire.Error("ERR count should be greater than or equal to -1")
		}
		wanted = min(n, reqlog.Most)
	}
	last := c.Server.Requests.Last(int(wanted))
	r.Array(len(last))
	for _, slow := range last {
		describeSlow(r, slow)
	}
	return nil
}

// describeSlow writes an entry as Redis does. Clients refuse more fields. So the last argument of the command says where the time
// went, if that is known.
func describeSlow(r *wire.Reply, slow reqlog.Request) {
	words := slow.Words
	if slow.Log+slow.Apply > 0 {
		words = append(words[:len(words):len(words)], fmt.Sprintf("... (waited %d µs, log %d µs, applied %d µs)", slow.Waited().Microseconds(), slow.Log.Microseconds(), slow.Apply.Microseconds()))
	}
	r.Array(6)
	r.Integer(slow.ID)
	r.Integer(slow.At.Unix())
	r.Integer(slow.Took.Microseconds())
	r.Array(len(words))
	r.Texts(words...)
	r.Texts(slow.Client, slow.Name)
}
