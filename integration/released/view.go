package released

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// The names in recorded data begin with one of these. Others are of things that last for moments.
const (
	// Kept is for what a [View] shows.
	Kept = "kept:"
	// Torn is for the two keys of a transaction. When the cluster was killed, one group had committed it, and one had only prepared it.
	Torn = "torn:"
	// Coming is for the records of a restore that was under way.
	Coming = "coming:"
)

// Admin and Secret log in to a recorded cluster that has users.
const Admin, Secret = "admin", "a secret for tests only"

// View returns what a client sees of the records whose names begin with prefix, as sorted lines. It leaves out what a restore may change,
// such as versions and tokens.
func View(ctx context.Context, c *client.Client, prefix string) ([]string, error) {
	m, err := c.Map(ctx)
	if err != nil {
		return nil, err
	}
	v := &view{client: c}
	v.keys(ctx, prefix)
	if m.FeatureLevel >= op.Corrections {
		v.locks(ctx, prefix)
		v.queues(ctx, prefix)
		v.outboxes(ctx, prefix)
		for _, s := range all(v, saga.List(ctx, c, prefix+"saga")) {
			v.say("saga %s: step %s, data %s", s.ID, s.State.Step, s.State.Data)
		}
	}
	slices.Sort(v.lines)
	return v.lines, v.err
}

// ClusterView returns what a client sees of the meta group. Each line begins with "cluster".
func ClusterView(ctx context.Context, c *client.Client) ([]string, error) {
	m, err := c.Map(ctx)
	v := &view{client: c, err: err}
	v.say("cluster %s: level %d, %d groups, slots %s, restoring %d", m.Cluster, m.FeatureLevel, len(m.Groups), short(fmt.Append(nil, m.Slots)), m.Restoring)
	for _, s := range m.Settings.List() {
		v.say("cluster setting %s: %s", s.Name, s.Value)
	}
	if m.FeatureLevel < op.Corrections {
		return v.lines, v.err
	}
	if m.Nodes.IsWitness(Witness) {
		v.say("cluster witness %s, cold %v, hash %s", Witness, m.Groups[0].Cold, m.Limits().Hash)
	}
	v.say("cluster readers %v", m.Readers)
	users, usersErr := direct.Of(c).Users(ctx)
	for _, u := range users {
		v.say("cluster user %s: grants %v, may %v", u.Name, u.Grants, u.May.Names())
		if u.HasRules() {
			v.say("cluster user %s: commands %v, channels %v", u.Name, u.Commands, u.Channels)
		}
		if len(u.Keys) > 0 {
			v.say("cluster user %s: keys %v", u.Name, u.Keys)
		}
		if u.OwnDatabases {
			v.say("cluster user %s: databases %v, patterns %v, channel patterns %v", u.Name, u.Databases, u.Patterns, u.ChannelPatterns)
		}
	}
	for _, r := range m.Rules {
		v.say("cluster rule %s: evict %s, max-bytes %d, no-flush %v", r.Prefix, r.Evict, r.MaxBytes, r.NoFlush)
		if r.NoRedelivery {
			v.say("cluster rule %s: no-redelivery", r.Prefix)
		}
	}
	events, err := direct.Of(c).History(ctx, 0)
	for _, e := range events {
		v.say("cluster event %d at %d: %s %q", e.Number, e.Time, e.Kind, []string{e.Node, e.Setting, e.Value, e.Lock})
	}
	return v.lines, errors.Join(v.err, usersErr, err)
}

// RecordedViews returns the [View] of Kept and the [ClusterView] that were recorded with a cluster or a backup.
func RecordedViews(name string) (records, cluster []string, err error) {
	text, err := File(name + ".view")
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSuffix(line, "\n"); strings.HasPrefix(line, "cluster") {
			cluster = append(cluster, line)
		} else {
			records = append(records, line)
		}
	}
	return records, cluster, err
}

// Without returns the lines that are not in others.
func Without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

type view struct {
	client *client.Client
	lines  []string
	err    error
}

func (v *view) say(format string, args ...any) {
	v.lines = append(v.lines, fmt.Sprintf(format, args...))
}

func all[T any](v *view, seq iter.Seq2[T, error]) (items []T) {
	for item, err := range seq {
		if err != nil {
			v.err = errors.Join(v.err, err)
			break
		}
		items = append(items, item)
	}
	return items
}

func (v *view) keys(ctx context.Context, prefix string) {
	for _, e := range all(v, v.client.Scan(ctx, prefix, client.WithValues())) {
		value := e.Bytes
		if e.Collection {
			var elements []string
			for _, element := range all(v, v.client.Elements(ctx, e.Key)) {
				elements = append(elements, strings.Join(element, "="))
			}
			value = []byte(strings.Join(elements, " "))
		}
		v.say("key %q: %s, expires: %v", e.Key, short(value), e.TTL > 0)
	}
}

func (v *view) locks(ctx context.Context, prefix string) {
	for _, h := range all(v, v.client.Locks(ctx, prefix)) {
		v.say("lock %s: %s, holds: %v", h.Name, h.Owner, h.Holds)
	}
}

func (v *view) queues(ctx context.Context, prefix string) {
	for _, s := range all(v, queue.All(ctx, v.client, prefix)) {
		v.say("queue %s: paused: %v", s.Name, s.Paused)
		for _, state := range []queue.State{queue.StateReady, queue.StateDelayed, queue.StateClaimed, queue.StateBehind, queue.StateDead, queue.StateDone} {
			for _, j := range all(v, queue.New(v.client, s.Name).Jobs(ctx, state)) {
				v.say("queue %s: job %q %s, %v, attempts %d, schedule %q, result %q", s.Name, j.ID, short(j.Body), state, j.Attempts, j.Schedule, j.Result)
			}
		}
	}
}

func (v *view) outboxes(ctx context.Context, prefix string) {
	for _, name := range all(v, v.client.Outboxes(ctx, prefix)) {
		for _, e := range all(v, v.client.OutboxAt(name).Events(ctx)) {
			v.say("outbox %s: event %s about %s", name, e.Body, e.Key)
		}
		status, err := v.client.OutboxAt(name).Status(ctx)
		for _, g := range status.Groups {
			v.say("outbox %s: %s lags by %d", name, g.Group, g.Events)
		}
		v.err = errors.Join(v.err, err)
	}
}
