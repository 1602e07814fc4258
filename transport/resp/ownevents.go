package resp

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/changefeed"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/topology"
)

// At the cluster port, a node sends the keyspace events of the log entries that it has proposed as a leader. So a program that subscribes
// at each master gets each event once, also while leaders move. The node follows only its own replicas, unless it stands in for a leader.

// mapPeriod is how soon a change of the cluster map is noticed.
const mapPeriod = 100 * time.Millisecond

// ownFeeds has a goroutine for each group whose events this node may have to send.
type ownFeeds struct {
	port     *port
	view     *topology.View // of the last update
	stops    map[uint64]context.CancelFunc
	starting sync.WaitGroup // the feeds without a cursor
	running  sync.WaitGroup
}

// followOwnKeys is followKeys for the cluster port.
func (s *Server) followOwnKeys(ctx context.Context) {
	f := &ownFeeds{port: s.cluster, view: s.cluster.view(), stops: map[uint64]context.CancelFunc{}}
	defer f.running.Wait()
	f.update(ctx)
	f.starting.Wait()
	f.port.noteKeyGap(ctx, true)
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.view.Roster.Changed:
		case <-time.After(mapPeriod):
		}
		if f.port.view() != f.view {
			f.update(ctx)
		}
	}
}

func (f *ownFeeds) update(ctx context.Context) {
	older := f.view
	f.view = f.port.view()
	if f.view.LostSlotsToNewMaster(older) {
		f.port.disconnectKeyListeners("a new master sends some of their events")
	}
	self := f.port.server.cfg.Node.ID()
	hosted := f.view.Map.Replicas(self)
	for _, group := range f.view.Map.Groups {
		wanted := slices.Contains(hosted, group.ID) || f.view.Represents(group.ID)
		stop, runs := f.stops[group.ID]
		proposesNothing := group.IsCold(self) && !f.view.IsMasterOf(group.ID) // a feed that runs may still have events to send
		switch {
		case runs && !wanted:
			stop()
			delete(f.stops, group.ID)
		case wanted && !runs && !proposesNothing:
			feed := &ownFeed{port: f.port, group: group.ID, named: map[string]bool{}}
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
	port  *port
	group uint64
	from  op.Cursor       // the first cursor; zero is the present
	named map[string]bool // see port.tellOf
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
		Pause: f.port.server.cfg.Cluster.Pause,
	})
}

func (f *ownFeed) read(ctx context.Context, at changefeed.Attempt) (changefeed.Page, error) {
	s := f.port.server
	o := op.Follow{Key: []byte(s.eventPrefix()), Prefix: true, From: at.From, Limit: op.MaxKeys}
	if !at.Starts() {
		o.Wait = op.MaxWait
	}
	return changefeed.PageOf(s.cfg.Cluster.Follow(ctx, f.group, o, caller.Options{User: access.System}))
}

func (f *ownFeed) handle(at changefeed.Attempt, page changefeed.Page) {
	if page.Gap {
		f.noteGap(at.From)
	}
	for _, e := range page.Events {
		if f.sends(e.At.Index) {
			f.port.tellOf(keyChange{key: e.Key, why: e.Why.String(), value: e.Value, version: e.Version}, f.named)
		}
	}
	if at.Starts() && at.Failures > 0 { // subscriptions were confirmed before the feed had a cursor
		f.noteGap(page.Next)
	}
}

func (f *ownFeed) sends(index uint64) bool {
	return f.port.server.member.Proposed(f.group, index) || f.port.view().Represents(f.group)
}

func (f *ownFeed) noteGap(at op.Cursor) {
	if f.sends(at.Index) || f.port.view().IsMasterOf(f.group) {
		f.port.disconnectKeyListeners(lostTrack)
	}
}
