package pubsub

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// The messages of a transaction are part of its commit, and nodes with subscribers read them from the group (follower.go). Two rules keep
// a publisher's order between these and the messages on links:
//
//   - After the commit, the publisher sends a commitFence on the links. A node passes it only when it has read the group that far.
//   - A commit names the backlogs of its node. A slow node delivers it only after its backlog.
//
// skipped.go and epochs.go deal with commits that have no fence.

// catchUpTime bounds the wait at a fence, and that for a backlog.
const catchUpTime = 4 * time.Second

// Log gives a broker the messages in the groups' logs.
type Log struct {
	Node     string // this one
	Cluster  *caller.Caller
	Replicas Replicas
}

// Replicas are those of this node. shard.Replicas documents the methods.
type Replicas interface {
	Applied(group uint64) uint64
	Stamp(keys [][]byte) uint64
}

// commitRecord is the messages of a messagelog.Record.
type commitRecord struct {
	Messages []Message               `codec:"messages"`
	From     string                  `codec:"from"`
	After    map[string]linkPosition `codec:"after,omitempty"` // by the receiving node
}

// UseLog must be called before the first subscription. The broker's reads end with ctx.
func (h *Broker) UseLog(ctx context.Context, log Log) {
	h.log = log
	h.lifetime = ctx
}

// EncodeCommit returns messages for a messagelog.Record.
func (h *Broker) EncodeCommit(list []Message) []byte {
	return op.EncodeDetail(commitRecord{Messages: list, From: h.log.Node, After: h.backlogs.positions()})
}

// Backlogged reports whether messages of this node wait for a slow one.
func (h *Broker) Backlogged() bool { return len(h.backlogs.positions()) > 0 }

// AwaitCommit returns when the subscribers have the messages of a commit, except at slow nodes.
func (h *Broker) AwaitCommit(ctx context.Context, at op.GroupIndex, list []Message) {
	h.committed.Note(at.Group, at.Index)
	fences := make([]Message, len(list))
	for i, m := range list {
		fences[i] = Message{Kind: commitFence, Shard: m.Shard, Channel: m.Channel, Commit: &at}
	}
	fences = slices.CompactFunc(fences, func(a, b Message) bool { return a.Shard == b.Shard && slices.Equal(a.Channel, b.Channel) })
	h.sendToOthers(ctx, fences, make([]Answer, len(fences)))
	if !slices.ContainsFunc(fences, h.hasReceivers) { // reachPresent passes the commit for later subscribers
		return
	}
	if err := h.passFence(fences[0]); err != nil {
		h.disconnectAll("the messages of a commit cannot be read")
	}
}

// passFence delivers the logged messages up to a commitFence. It ignores other kinds. The channel does not matter: a client
// may subscribe to it before the replica here has the commit.
func (h *Broker) passFence(m Message) error {
	if m.Kind != commitFence || m.Commit == nil {
		return nil
	}
	f := h.follower.Load()
	if f == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(f.ctx, catchUpTime)
	defer cancel()
	err := f.catchUp(ctx, m.Commit.Group, m.Commit.Index)
	if f.ctx.Err() != nil {
		return nil // the subscribers have left
	}
	return err
}

func (h *Broker) hasReceivers(m Message) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	m.Kind = CountReceivers
	return h.spreadLocked(m) > 0
}

// awaitBacklog waits for the messages that the node of a commit has published before it. The error is that of ctx.
func (h *Broker) awaitBacklog(ctx context.Context, record commitRecord) error {
	end, named := record.After[h.log.Node]
	if !named {
		return nil
	}
	begun := time.Now()
	for try := 0; !h.hasReceived(record.From, end) && slices.ContainsFunc(record.Messages, h.hasReceivers); try++ {
		if time.Since(begun) > catchUpTime {
			h.disconnectAll("the messages of another node do not arrive")
			return nil
		}
		if err := retryPauses.Pause(ctx, try); err != nil {
			return err
		}
	}
	return nil
}

// followLog starts the follower, unless it runs. It returns nil without a log.
func (h *Broker) followLog() *follower {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.follower.Load() == nil && h.log.Cluster != nil {
		h.follower.Store(newFollower(h))
	}
	return h.follower.Load()
}

// maintainFollower adds new groups, or stops the follower after the last subscription.
func (h *Broker) maintainFollower() {
	h.mu.Lock()
	f := h.follower.Load()
	if f != nil && h.topicsCost == 0 {
		h.follower.Store(nil)
		f.stop()
	}
	h.mu.Unlock()
	if f != nil {
		f.feeds()
	}
}
