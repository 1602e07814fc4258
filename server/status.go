package server

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/server/transfer/headroom"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/certs"
)

// shownSlow is how many of the last slow requests a node tells of, and how many the dashboard shows.
const shownSlow = reqlog.Reported

// describe adds what the node knows of its clients to its status.
func (n *Node) describe(s *clusterop.NodeStatus) {
	n.countRequests(s)
	s.Polled = n.polled.Load()
	s.RSS = headroom.Resident()
	s.ProcessMemory = n.cfg.ProcessMemory
	s.DataInMemory = n.cfg.memoryVolume > 0
	if dir, onDisk := n.store.(*storage.Dir); onDisk {
		free, _ := dir.Free()
		s.Disk = clusterop.Usage{Used: dir.DiskSize() - free, Limit: dir.DiskSize()}
	}
	s.Clients = clusterop.Usage{Used: int64(n.places.Taken()), Limit: int64(n.places.Limit())}
	s.ClientMemory = clusterop.Usage{Used: n.memory.Unreserved(), Limit: n.memory.Limit()}
	s.BadCertificate = slices.ContainsFunc(n.allCerts, (*certs.Directory).EndsSoon)
	if key := n.requests.Hot(); key != nil {
		hash, _ := n.shard.Front().SlotHash()
		s.HotSlots = []uint16{hash.SlotOf(key)}
	}
	for _, r := range n.requests.Last(shownSlow) {
		s.Slow = append(s.Slow, clusterop.SlowRequest{
			ID: r.ID, Time: r.At.UnixMilli(), Front: r.Front, Operation: r.Words[0],
			Total: r.Took.Microseconds(), Waiting: r.Waited().Microseconds(), Log: r.Log.Microseconds(), Applying: r.Apply.Microseconds(),
		})
	}
}

// hotKeys returns the keys that the clients of all nodes read and write most, and those of slow requests. They are for administrators.
func (n *Node) hotKeys(ctx context.Context) (any, error) {
	var nodes []clusterop.NodeHotKeys
	err := n.ask(ctx, clusterop.HotKeys{}, &nodes)
	return dashboardKeys{document.NewHotKeys(nodes), slowKeysOf(nodes)}, err
}

// ask does an operation on the cluster with all rights, and decodes the detail of its result.
func (n *Node) ask(ctx context.Context, o op.Op, detail any) error {
	res := n.caller.Do(ctx, o, caller.Options{User: access.System})
	if res.Err != nil {
		return res.Err
	}
	return op.DecodeDetail(res.Detail, detail)
}

// countRequests adds the requests of clients that this node has answered to its status.
func (n *Node) countRequests(s *clusterop.NodeStatus) {
	if !n.opened.Load() {
		return
	}
	if n.redis != nil {
		s.OrderedCommands = n.redis.OrderedCommands()
	}
	var durations usage.Histogram
	for _, front := range n.counted {
		for _, counts := range front.Usage {
			if calls := counts.Calls.Load(); calls > 0 {
				s.Answered += calls
				counts.AddTo(&durations)
			}
		}
	}
	s.Requests, s.Durations = durations.Powers(), durations
}

// clientTraffic counts Redis clients, since only they all follow the leader.
func (n *Node) clientTraffic() (sent, received int64) {
	if !n.opened.Load() || n.redis == nil {
		return 0, 0
	}
	return n.redis.Traffic()
}
