package server

import (
	"context"
	"errors"
	"net"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/internal/admin"
	"github.com/ringraft/ringraft/server/internal/httpapi"
	"github.com/ringraft/ringraft/server/internal/web"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport"
)

// front serves one kind of client on its own port.
type front interface {
	// Serve returns nil after Shutdown or Close, or the error that stopped it.
	Serve() error
	// Shutdown takes no new requests, and answers the open ones, until ctx ends.
	Shutdown(ctx context.Context) error
	Close() error
}

// fronts are all fronts of a node. They start and stop together.
type fronts []front

// The native port answers simple reads at once only for a Looker.
var _ transport.Looker = (*shard.Front)(nil)

// openFronts makes the fronts for which the node listens.
func (n *Node) openFronts() error {
	var secured *stream.TLS
	if n.certs != nil {
		secured = &stream.TLS{Config: n.certs.Server(), Logger: n.log, Trust: n.certs}
	}
	for _, f := range []struct {
		field string
		open  func(net.Listener) (front, error)
	}{
		{"Native", func(l net.Listener) (front, error) {
			native, err := transport.NewServer(transport.ServerConfig{Listener: l, Handler: n.shard.Front(), Users: n.shard.Users(), Logger: n.log, Memory: n.memory, Places: n.places, Requests: n.requests, Held: n.held})
			n.counted["native"] = native
			return native, err
		}},
		{"Redis", func(l net.Listener) (front, error) {
			redis, err := resp.NewServer(resp.ServerConfig{
				Listener: l, Cluster: n.caller, Node: n.redisNode(), Users: n.shard.Users(), Logger: n.log, Memory: n.memory, Places: n.places, Requests: n.requests, Held: n.held, Version: Version(), Read: n.cfg.RedisRead,
				Settings: n.nodeSettings(), KeepAlive: n.keepAlive, Priority: &n.priority, MaxWait: n.cfg.RedisMaxWait, OrderByKey: n.cfg.RedisOrder == "key", Replicas: n.shard.Replicas(), Standalone: n.cfg.standalone(),
				Observer: n.observer(), Stopper: stopper{n}, RedisServer: n.plannedFront(), Polled: func() { n.polled.Store(true) },
				ClusterListeners: n.clusterListeners,
			})
			n.redis = redis
			n.counted["redis"] = redis
			return redis, err
		}},
		{"Sentinel", func(l net.Listener) (front, error) { return n.openSentinel(l), nil }},
		{"HTTP", func(l net.Listener) (front, error) {
			api, err := httpapi.NewServer(httpapi.Config{
				Listener: l, Cluster: n.caller, Replicas: n.shard.Front(), Ready: n.shard.Ready, Shortage: n.shard.Shortage, MayStop: n.shard.Shutdown().MayStop, Users: n.shard.Users(), Logger: n.log, Memory: n.memory, Places: n.places, Requests: n.requests, Held: n.held, Origins: n.cfg.HTTPOrigins, Hosts: n.cfg.knownHosts(),
			})
			n.counted["http"] = api
			return api, err
		}},
		{"Admin", func(l net.Listener) (front, error) {
			return admin.NewServer(admin.Config{Listener: l, Dashboard: n.newDashboard(), PublicPaths: web.PublicPaths(), Ready: n.shard.Ready, Shortage: n.shard.Shortage, MayStop: n.shard.Shutdown().MayStop, AwaitTurn: n.shard.Shutdown().AwaitTurn, Metrics: n.metrics(), Logger: n.log, Users: n.shard.Users(), Hosts: n.cfg.knownHosts(), Requests: n.requests, HotKeys: n.hotKeys}), nil
		}},
	} {
		l := n.listeners[f.field]
		hasClusterPort := f.field == "Redis" && n.cfg.RedisCluster != ""
		if l == nil && !hasClusterPort {
			continue
		}
		hasOwnTLS := f.field == "Redis" || f.field == "Sentinel" // see listenRedis
		if secured != nil && !hasOwnTLS {
			l = secured.Listen(l)
		}
		opened, err := f.open(l)
		if err != nil {
			return err
		}
		delete(n.listeners, f.field) // the front closes it
		if hasClusterPort {
			n.clusterListeners = nil
		}
		if n.gate != nil {
			opened = gatedFront{front: opened, gate: n.gate, answersLoading: f.field == "Redis"}
		}
		n.fronts = append(n.fronts, opened)
	}
	n.opened.Store(true)
	return nil
}

// serve starts all fronts. The returned channel gets the error of the first one that ends.
func (fs fronts) serve() <-chan error {
	ended := make(chan error, len(fs))
	for _, f := range fs {
		go func() { ended <- f.Serve() }() // Shutdown or Close ends it
	}
	return ended
}

// end ends all fronts at the same time.
func (fs fronts) end(end func(front) error) error {
	errs := make([]error, len(fs))
	tasks.InParallel(fs, func(i int, f front) { errs[i] = end(f) })
	return errors.Join(errs...)
}
