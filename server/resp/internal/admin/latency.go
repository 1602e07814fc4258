package admin

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// LatencyCommands returns the subcommands of LATENCY.
func LatencyCommands() []Subcommand {
	nothing := func(_ *Client, _ command.Request, r *wire.Reply) error { r.Array(0); return nil }
	return []Subcommand{
		{Name: "histogram", Arity: -2, Summary: "Shows how the durations of commands are spread.",
			Tips: "nondeterministic_output request_policy:all_nodes response_policy:special", Serve: latencyHistogram},
		{Name: "latest", Arity: 2, Summary: "Is always empty, since no events are recorded.",
			Tips: "nondeterministic_output request_policy:all_nodes response_policy:special", Serve: nothing},
		{Name: "history", Arity: 3, Summary: "Is always empty, since no events are recorded.",
			Tips: "nondeterministic_output request_policy:all_nodes response_policy:special", Serve: nothing},
		{Name: "reset", Arity: -2, Summary: "Does nothing, since no events are recorded.",
			Tips:  "request_policy:all_nodes response_policy:agg_sum",
			Serve: func(_ *Client, _ command.Request, r *wire.Reply) error { r.Integer(0); return nil }},
		{Name: "doctor", Arity: 2, Summary: "Says that no events are recorded.",
			Tips: "nondeterministic_output request_policy:all_nodes response_policy:special", Serve: func(_ *Client, _ command.Request, r *wire.Reply) error {
				r.Verbatim("Nothing is recorded.")
				return nil
			}},
	}
}

// latencyHistogram tells how long commands took: how many calls took at most 1, 2, 4, 8 … µs. It
// covers the named commands, or all that were called.
func latencyHistogram(c *Client, q command.Request, r *wire.Reply) error {
	var names []string
	var all [][]bucket
	for _, cmd := range c.Server.Catalog.Sorted {
		wanted := len(q.Args) == 1 || slices.ContainsFunc(q.Args[1:], func(a []byte) bool { return strings.EqualFold(string(a), cmd.Name) })
		if buckets := histogram(c.Figures.usageOf(cmd)); wanted && buckets != nil {
			names, all = append(names, cmd.Name), append(all, buckets)
		}
	}
	r.Dict(len(all))
	for i, buckets := range all {
		r.Text(names[i])
		r.Dict(2)
		r.Field("calls", buckets[len(buckets)-1].calls)
		r.Text("histogram_usec")
		r.Dict(len(buckets))
		for _, b := range buckets {
			r.Integer(b.most)
			r.Integer(b.calls)
		}
	}
	return nil
}

// bucket is the number of calls that took at most this many µs, a power of 2.
type bucket struct{ most, calls int64 }

// histogram returns the buckets from the first with a call to the first with all calls. Without
// calls there are none.
func histogram(u *usage.Counts) (buckets []bucket) {
	counts := u.Powers()
	last := len(counts) - 1
	for last > 0 && counts[last] == 0 {
		last--
	}
	calls := int64(0)
	for power, n := range counts[:last+1] {
		if calls += n; calls > 0 {
			buckets = append(buckets, bucket{1 << power, calls})
		}
	}
	return buckets
}
