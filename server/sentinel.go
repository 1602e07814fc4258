package server

import (
	"net"

	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport/resp"
	"github.com/ringraft/ringraft/transport/resp/sentinel"
)

// openSentinel returns the front that sends clients to the master's front for Redis. redis is that of this node.
func (n *Node) openSentinel(l net.Listener, redis *resp.Server) front {
	return sentinel.NewServer(sentinel.Config{
		Listener: l, Name: n.cfg.SentinelName, Node: n.cfg.ID, Isolated: redis.Disconnect,
		View:  func() sentinel.View { return sentinelView(n.shard) },
		Users: n.shard.Users(), Places: n.places, Memory: n.memory, Logger: n.log,
	})
}

// sentinelView names the master. If that serves no Redis clients, it names the first node that does.
func sentinelView(node *shard.Node) sentinel.View {
	master, term, changed := node.Master().Current()
	v := sentinel.View{Epoch: term, Changed: changed, Quorum: len(node.Map().Voters())/2 + 1}
	for _, c := range node.Master().Candidates() {
		if master.ID != "" && master.Redis == "" && !c.Down {
			master = c
		}
		if c.ID != node.ID() && c.Sentinel != "" {
			v.Sentinels = append(v.Sentinels, sentinel.Instance{Node: c.ID, Address: c.Sentinel, Down: c.Down})
		}
	}
	v.Master = sentinel.Instance{Node: master.ID, Address: master.Redis}
	return v
}

// Sentinel returns the address for clients of Redis Sentinel, or "" if the node serves none.
func (n *Node) Sentinel() string { return n.cfg.AdvertiseSentinel }
