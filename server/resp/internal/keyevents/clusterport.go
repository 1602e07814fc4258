package keyevents

import (
	"context"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/changefeed"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/transport/caller"
)

// At the cluster port, a node sends the keyspace events of the log entries that it has proposed as a leader. So a program that subscribes
// at each master gets each event once, also while leaders move. The node follows only its own replicas, unless it stands in for a leader.
// In a range, the port of a follower sends its group's events too, as a replica of Redis does.

// Member is a port as a master or replica of a Redis Cluster.
type Member struct {
	Port topology.Port
	View func() *topology.View // returns the same pointer until something changes
	// Proposed reports whether the node has proposed a log entry as a leader.
	Proposed func(group, index uint64) bool
}

// ForClusterPort returns a notifier that sends the member's own events, until lifetime ends.
func ForClusterPort(lifetime context.Context, cfg Config, member Member) *Notifier {
	n := &Notifier{cfg: cfg, lifetime: lifetime, audience: pubsub.ClusterClients(member.Port.Index)}
	n.follow = func(ctx context.Context) { n.followOwnKeys(ctx, member) }
	return n
}

// ownFeeds has a goroutine for each group whose events this node may have to send.
type ownFeeds struct {
	notifier *Notifier
	member   Member
	view     *topology.View // of the last update
	stops    map[uint64]context.CancelFunc
	starting sync.WaitGroup // the feeds without a cursor
	running  sync.WaitGroup
}

// followOwnKeys is followKeys for the cluster port.
func (n *Notifier) followOwnKeys(ctx context.Context, member Member) {
	f := &ownFeeds{notifier: n, member: member, view: member.View(), stops: map[uint64]context.CancelFunc{}}
	defer f.running.Wait()
	f.update(ctx)
	f.starting.Wait()
	f.notifier.markGap(ctx, true)
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.view.Roster.Changed:
		}
		if f.member.View() != f.view {
			f.update(ctx)
		}
	}
}

func (f *ownFeeds) update(ctx context.Context) {
	older := f.view
	f.view = f.member.View()
	if f.view.LostSlotsToNewMaster(older) {
		f.notifier.disconnectSubscribers("a new master sends some of their events")
	}
	self := f.member.Port.Node
	hosted := f.view.Map.Replicas(self)
	for _, group := range f.view.Map.Groups {
		wanted := slices.Contains(hosted, group.ID) && f.view.Hosts(group.ID) || f.view.Represents(group.ID)
		stop, runs := f.stops[group.ID]
		proposesNothing := group.IsCold(self) && !f.view.IsMasterOf(group.ID) // a feed that runs may still have events to send
		switch {
		case runs && !wanted:
			stop()
			delete(f.stops, group.ID)
		case wanted && !runs && !proposesNothing:
			feed := &ownFeed{notifier: f.notifier, member: f.member, group: group.ID, named: map[string]bool{}}
			if _, known := older.Map.Group(group.ID); !known && group.Parent != 0 {
				feed.from = op.Cursor{Index: group.Since + 1}
			}
			f.start(ctx, feed)
		}
	}
}

func (f *ownFeeds) start(ctx context.Context, feed *ownFeed) {
	ctx, stop := context.WithCancel(ctx)
	f.stops[feed.group] = stop
	f.starting.Add(1)
	f.running.Go(func() { feed.run(ctx, sync.OnceFunc(f.starting.Done)) })
}

// ownFeed reads the changes of one group.
type ownFeed struct {
	notifier *Notifier
	member   Member
	group    uint64
	from     op.Cursor       // the first cursor; zero is the present
	named    map[string]bool // see Notifier.publish
}

// run calls started after its first attempt, so that a group without a majority holds up no subscription for long.
func (f *ownFeed) run(ctx context.Context, started func()) {
	defer started()
	_ = changefeed.Follow(ctx, changefeed.Config{ // it fails only when the node stops
		From: f.from,
		Read: f.read,
		Handle: func(_ context.Context, at changefeed.Attempt, page changefeed.Page) error {
			f.handle(at, page)
			started()
			return nil
		},
		OnGap: changefeed.SkipGap,
		Failed: func(changefeed.Attempt, error) bool {
			started()
			return true
		},
		Pause: f.notifier.cfg.Cluster.Pause,
	})
}

func (f *ownFeed) read(ctx context.Context, at changefeed.Attempt) (changefeed.Page, error) {
	o := op.Follow{Key: []byte(op.NamedChanges), Prefix: true, From: at.From, Limit: op.MaxKeys}
	opts := caller.Options{User: access.System}
	if at.Starts() {
		opts.Level = op.Session
		opts.Seen = f.notifier.cfg.Barriers
	} else {
		o.Wait = op.MaxWait
	}
	return changefeed.PageOf(f.notifier.cfg.Cluster.Follow(ctx, f.group, o, opts))
}

func (f *ownFeed) handle(at changefeed.Attempt, page changefeed.Page) {
	if page.Gap {
		f.noteGap(at.From)
	}
	for _, e := range page.Events {
		change := keyChange{key: e.Key, why: e.Why.String(), value: e.Value, version: e.Version}
		switch {
		case f.sends(e.At.Index):
			f.notifier.publish(change, f.named)
		case f.member.View().Mirrors(f.group):
			f.notifier.publish(change.atReplica(), f.named)
		}
	}
	if at.Starts() && at.Failures > 0 { // subscriptions were confirmed before the feed had a cursor
		f.noteGap(page.Next)
	}
}

// atReplica returns the change as a replica of Redis sees it: only a master expires and evicts.
func (c keyChange) atReplica() keyChange {
	if c.why == "expired" || c.why == "evicted" {
		return keyChange{key: c.key, why: "deleted"}
	}
	return c
}

func (f *ownFeed) sends(index uint64) bool {
	return f.member.Proposed(f.group, index) || f.member.View().Represents(f.group)
}

func (f *ownFeed) noteGap(at op.Cursor) {
	if f.sends(at.Index) || f.member.View().IsMasterOf(f.group) || f.member.View().Mirrors(f.group) {
		f.notifier.disconnectSubscribers(lostTrack)
	}
}
