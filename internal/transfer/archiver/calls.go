package archiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/archiver/source"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// This file has the calls between the archivers of a cluster.

const (
	callTimeout = markPatience + time.Second
	// othersPatience is how long a node waits for answers that it can do without.
	othersPatience = time.Second
	// pollPause is the time between two questions of somebody who waits for an upload.
	pollPause = 50 * time.Millisecond
)

// call asks a group's leader for its progress, or the coordinator for the newest point.
type call struct {
	Group  uint64 `codec:"group,omitempty"`
	Hurry  bool   `codec:"hurry,omitempty"`  // the leader should upload its log now
	Reason string `codec:"reason,omitempty"` // the coordinator should add a point
	Master string `codec:"master,omitempty"` // the node of a source.PartialFlush
}

type answer struct {
	Leads    bool     `codec:"leads,omitempty"`
	Progress progress `codec:"progress"`

	Point  int64 `codec:"point,omitempty"`  // the time of the new point
	Stored int64 `codec:"stored,omitempty"` // the time of the last one in the store
	Newest int64 `codec:"newest,omitempty"` // see op.ArchiveStatus

	Archive    string `codec:"archive,omitempty"`    // the ID of the one that the node sees
	Encrypts   bool   `codec:"encrypts,omitempty"`   // the node has recipients
	Unfinished bool   `codec:"unfinished,omitempty"` // it stops, and has not completed the archive yet
}

// HandleCall implements [source.Archiver].
func (a *Archiver) HandleCall(ctx context.Context, request []byte) ([]byte, error) {
	var c call
	if err := op.DecodeDetail(request, &c); err != nil {
		return nil, err
	}
	recipients := a.settings().Recipients
	reply := answer{
		Newest: a.health.newest(), Stored: a.coordinator.queue.stored.Load(), Archive: a.foundID(),
		Encrypts: recipients != "" && recipients != placement.NoRecipient, Unfinished: a.cluster.Stopping() && !a.finished.Load(),
	}
	if r, hosted := a.replicas.Load(c.Group); hosted {
		reply.Progress, reply.Leads = r.(*replica).tell(c.Hurry)
	}
	if c.Reason != "" {
		var err error
		reply.Point, err = a.coordinator.addPoint(ctx, c.Reason, c.Master)
		if err != nil {
			return nil, err
		}
	}
	return op.EncodeDetail(reply), nil
}

var errNoLeader = errors.New("the group has no leader")

func (a *Archiver) ask(ctx context.Context, node string, c call) (reply answer, err error) {
	if node == "" {
		return reply, errNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	encoded, err := a.cluster.Call(ctx, node, op.EncodeDetail(c))
	if err != nil {
		return reply, fmt.Errorf("%s: %w", node, err)
	}
	err = op.DecodeDetail(encoded, &reply)
	return reply, err
}

// askOthers returns the answers of all other nodes. That of a node that does not answer in time is zero.
func (a *Archiver) askOthers(ctx context.Context) []answer {
	ctx, cancel := context.WithTimeout(ctx, othersPatience)
	defer cancel()
	nodes := a.cluster.Map().Nodes
	answers := make([]answer, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		if node.ID != a.cfg.Node && ctx.Err() == nil {
			asking.Go(func() { answers[i], _ = a.ask(ctx, node.ID, call{}) })
		}
	}
	asking.Wait()
	return answers
}

// askLeader tries all replicas of a group if this node has none.
func (a *Archiver) askLeader(ctx context.Context, c call) (reply answer, leader string, err error) {
	nodes := []string{a.cluster.Leader(c.Group)}
	if nodes[0] == "" {
		placed, _ := a.cluster.Map().Group(c.Group)
		for _, r := range placed.Replicas {
			nodes = append(nodes, r.Node)
		}
	}
	failure := errNoLeader
	for _, node := range nodes {
		reply, err = a.ask(ctx, node, c)
		if err != nil {
			failure = err
		} else if reply.Leads {
			return reply, node, nil
		}
	}
	return answer{}, "", failure
}

// Point implements [source.Archiver].
func (a *Archiver) Point(ctx context.Context, reason string) (int64, error) {
	request := call{Reason: reason}
	if reason == source.PartialFlush {
		request = call{Reason: op.PointFlush, Master: a.cfg.Node}
	}
	reply, err := a.ask(ctx, a.cluster.Leader(metaGroup), request)
	return reply.Point, err
}

// AwaitPoint implements [source.Archiver].
func (a *Archiver) AwaitPoint(ctx context.Context, time int64) bool {
	for tasks.Pause(ctx, pollPause) {
		reply, _ := a.ask(ctx, a.cluster.Leader(metaGroup), call{}) // the next call may succeed
		if reply.Stored >= time {
			return true
		}
	}
	return false
}
