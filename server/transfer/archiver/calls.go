package archiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/source"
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
	// Extend asks any replica to upload its log, at least up to this index.
	Extend uint64 `codec:"extend,omitempty"`

	// Location is where the caller archives, and Chosen says that this is the cluster's setting.
	Location string `codec:"location,omitempty"`
	Chosen   bool   `codec:"chosen,omitempty"`

	Survey *survey `codec:"survey,omitempty"` // replaces all other fields
}

type answer struct {
	Leads    bool     `codec:"leads,omitempty"`
	Progress progress `codec:"progress"`

	Point  int64 `codec:"point,omitempty"`  // the time of the new point
	Stored int64 `codec:"stored,omitempty"` // the time of the last one in the store
	Newest int64 `codec:"newest,omitempty"` // see clusterop.ArchiveStatus

	Archive    string `codec:"archive,omitempty"`    // the ID of the one that the node sees
	Encrypts   bool   `codec:"encrypts,omitempty"`   // the node has recipients
	Unfinished bool   `codec:"unfinished,omitempty"` // it stops, and has not completed the archive yet
}

var errMoving = errors.New("the archive is moving to another location")

// answer refuses a node on the other side of a move. The ID would not tell: a copy of an archive has the same one. Flags may differ,
// since they can name one directory by different paths.
func (d *destination) answer(ctx context.Context, c call) (answer, error) {
	chosen := c.Chosen || d.cluster.Map().Archive.Location != ""
	if chosen && c.Location != d.location {
		return answer{}, errMoving
	}
	recipients := d.settings().Recipients
	reply := answer{
		Newest: d.health.newest(), Stored: d.coordinator.queue.stored.Load(), Archive: d.foundID(),
		Encrypts: recipients != "" && recipients != placement.NoRecipient, Unfinished: d.cluster.Stopping() && !d.finished.Load(),
	}
	if r, hosted := d.replicas.Load(c.Group); hosted {
		if c.Extend != 0 {
			if err := (&logUploader{r.(*replica)}).extendTo(ctx, c.Extend); err != nil {
				return answer{}, err
			}
		}
		reply.Progress, reply.Leads = r.(*replica).tell(c.Hurry)
	}
	if c.Reason != "" {
		var err error
		reply.Point, err = d.coordinator.addPoint(ctx, c.Reason, c.Master)
		if err != nil {
			return answer{}, err
		}
	}
	return reply, nil
}

var errNoLeader = errors.New("the group has no leader")

func (d *destination) ask(ctx context.Context, node string, c call) (reply answer, err error) {
	if node == "" {
		return reply, errNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.Location = d.location
	c.Chosen = d.cluster.Map().Archive.Location != ""
	encoded, err := d.cluster.Call(ctx, node, op.EncodeDetail(c))
	if err != nil {
		return reply, fmt.Errorf("%s: %w", node, err)
	}
	err = op.DecodeDetail(encoded, &reply)
	return reply, err
}

// askOthers returns the answers of all other nodes. That of a node that does not answer in time is zero.
func (d *destination) askOthers(ctx context.Context) []answer {
	ctx, cancel := context.WithTimeout(ctx, othersPatience)
	defer cancel()
	nodes := d.cluster.Map().Nodes
	answers := make([]answer, len(nodes))
	tasks.InParallel(nodes, func(i int, node placement.Node) {
		if node.ID != d.cfg.Node && ctx.Err() == nil {
			answers[i], _ = d.ask(ctx, node.ID, call{})
		}
	})
	return answers
}

// askLeader tries all replicas of a group if this node has none.
func (d *destination) askLeader(ctx context.Context, c call) (reply answer, leader string, err error) {
	nodes := []string{d.cluster.Leader(c.Group)}
	if nodes[0] == "" {
		placed, _ := d.cluster.Map().Group(c.Group)
		for _, r := range placed.Replicas {
			nodes = append(nodes, r.Node)
		}
	}
	failure := errNoLeader
	for _, node := range nodes {
		reply, err = d.ask(ctx, node, c)
		if err != nil {
			failure = err
		} else if reply.Leads {
			return reply, node, nil
		}
	}
	return answer{}, "", failure
}

func (d *destination) point(ctx context.Context, reason string) (int64, error) {
	request := call{Reason: reason}
	if reason == source.PartialFlush {
		request = call{Reason: clusterop.PointFlush, Master: d.cfg.Node}
	}
	reply, err := d.ask(ctx, d.cluster.Leader(metaGroup), request)
	return reply.Point, err
}

func (d *destination) awaitPoint(ctx context.Context, time int64) bool {
	for tasks.Pause(ctx, pollPause) {
		reply, _ := d.ask(ctx, d.cluster.Leader(metaGroup), call{}) // the next call may succeed
		if reply.Stored >= time {
			return true
		}
	}
	return false
}
