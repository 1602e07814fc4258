package server

import (
	"cmp"
	"context"
	"net"

	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport/peer"
)

// listen opens the node's ports, and notes their addresses and the advertised ones.
func (n *Node) listen(forPeers bool) error {
	c := &n.cfg
	closed := map[string]bool{"Peer": !forPeers, "Native": c.plan != nil && c.plan.NoNativePort}
	for _, a := range []struct {
		field   string
		address *string
	}{
		{"Peer", &c.Peer}, {"Native", &c.Native}, {"HTTP", &c.HTTP}, {"Admin", &c.Admin},
	} {
		if *a.address == "" || closed[a.field] {
			continue
		}
		listen := n.keepAlive.Listen
		if a.field == "Peer" { // nodes ping each other
			listen = net.Listen
		}
		l, err := listen("tcp", *a.address)
		if err != nil {
			return &ConfigError{Field: a.field, Value: *a.address, Problem: err}
		}
		if a.field == "Native" || a.field == "HTTP" {
			l = n.sockets.Watch(l)
		}
		n.listeners[a.field] = l
		*a.address = atPortOf(l, *a.address)
	}
	if err := n.listenRedis(); err != nil {
		return err
	}
	c.AdvertiseNative = cmp.Or(c.AdvertiseNative, c.Native)
	c.AdvertisePeer = cmp.Or(c.AdvertisePeer, c.Peer)
	c.AdvertiseRedis = cmp.Or(c.AdvertiseRedis, atHostOf(c.AdvertiseNative, c.Redis))
	c.AdvertiseRedisCluster = cmp.Or(c.AdvertiseRedisCluster, atHostOf(cmp.Or(c.AdvertiseRedis, c.AdvertiseNative), c.RedisCluster))
	c.AdvertiseSentinel = cmp.Or(c.AdvertiseSentinel, atHostOf(cmp.Or(c.AdvertiseRedis, c.AdvertiseNative), c.Sentinel))
	return nil
}

// atPortOf returns address with the port that l has.
func atPortOf(l net.Listener, address string) string {
	host, _, _ := net.SplitHostPort(address) // the address has been checked
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return net.JoinHostPort(host, port)
}

// atHostOf returns address. If address is all interfaces, it returns the same port at known's host.
func atHostOf(known, address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !everyInterface(host) {
		return address
	}
	host, _, _ = net.SplitHostPort(known) // the address has been checked
	return net.JoinHostPort(host, port)
}

// joinNetwork connects the node with the others.
func (n *Node) joinNetwork(fabric *peer.Fabric) (*peer.Network, error) {
	id := n.store.Identity()
	n.self = peer.Identity{Cluster: id.Cluster, Node: id.Node, Incarnation: id.Incarnation}
	cfg := peer.Config{
		Self:    n.self,
		Certs:   n.certs,
		Address: n.shard.PeerHandler().Address,
		Verify:  func(remote peer.Identity) error { return n.shard.PeerHandler().Verify(remote.Node, remote.Incarnation) },
		Handle: func(ctx context.Context, from peer.From, request []byte) ([]byte, error) {
			return n.shard.PeerHandler().HandleCall(ctx, shard.Caller{Node: from.Node, Incarnation: from.Incarnation, Member: from.Member, Origin: from.Origin}, request)
		},
		Departed:      n.shard.PeerHandler().Departed,
		Leaving:       n.shard.PeerHandler().DropLeases,
		Farewell:      n.shard.PeerHandler().Farewell,
		MaxCalls:      shard.MaxCalls + shard.MaxWaitingCalls,
		MaxConns:      countPeerConns(openFiles()),
		HeartbeatWait: n.shard.PeerHandler().Beat(),
		Memory:        n.memory,
		Logger:        n.log,
	}
	if n.cfg.ProcessMemory > 0 {
		cfg.MaxArriving = 1 // each needs buffers, and may need memory for its records
	}
	if fabric != nil {
		cfg.Address = nil // the id of a node is its address there
		return fabric.Network(cfg)
	}
	cfg.Listener = n.listeners["Peer"]
	network, err := peer.New(cfg)
	if err == nil {
		delete(n.listeners, "Peer") // the network closes it
	}
	return network, err
}

// peers is the network between nodes as a shard.Node wants it.
type peers struct {
	*peer.Network
	node *Node
}

// Join tells the other nodes from now on that this node belongs to cluster.
func (p peers) Join(cluster string) {
	self := p.node.self
	self.Cluster = cluster
	self.Incarnation = p.node.store.Identity().Incarnation // a damaged node takes a new one
	if self == p.node.self {
		return
	}
	p.node.self = self
	if err := p.SetSelf(self); err != nil {
		p.node.log.Error("the node cannot tell other nodes to which cluster it belongs; restart it", "cluster", cluster, "err", err)
	}
}
