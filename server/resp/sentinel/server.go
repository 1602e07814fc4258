// Package sentinel answers Redis clients as a Redis Sentinel does. It names the master, and announces when that changes.
//
// It decides nothing: the cluster elects the master. It has no command that reads or changes data or settings, so clients need not
// log in, except for SENTINEL FAILOVER. See docs/decisions/0091-sentinel.md.
package sentinel

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
)

// Hooks tell other programs about the master. Package masterhook documents the methods.
type Hooks interface {
	NoteMaster(node, address string, epoch uint64)
	Pending() (running, unfinished int)
	Shutdown(ctx context.Context)
	Close()
}

// Config configures a [Server]. All fields but Hooks are required.
type Config struct {
	Listener net.Listener // the server closes it
	Names    []string     // of the master, as clients ask for it; at least one
	Node     string       // the id of this node
	View     func() View  // must not block
	// Offsets returns replication offsets by node. It may wait a moment.
	Offsets func(ctx context.Context, nodes []string) map[string]uint64
	// Behind returns the nodes that are still catching up. It may wait a moment.
	Behind func(ctx context.Context) map[string]bool
	// FailOver is shard.Master.FailOver.
	FailOver func(ctx context.Context) *op.Error
	// DownAfter is the configured silence after which a master is replaced. Clients only read it.
	DownAfter time.Duration
	Hooks     Hooks // the server closes them

	Users  *access.Directory
	Places *stream.Places // of all clients of the node
	Memory *budget.Budget // of all clients of the node
	Logger *slog.Logger
}

// Server accepts connections of clients that look for the master.
type Server struct {
	cfg     Config
	accept  stream.Acceptor
	started time.Time

	lastID   atomic.Int64 // of a connection
	commands atomic.Int64 // that have run
	rejected atomic.Int64 // connections

	ctx      context.Context // ends with Shutdown or Close
	stop     context.CancelFunc
	watcher  *watcher
	watching sync.WaitGroup
}

// NewServer returns a server. Call Serve to accept connections, and Shutdown or Close in any case.
func NewServer(cfg Config) *Server {
	s := &Server{cfg: cfg, started: time.Now()}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.accept.Listener, s.accept.Places, s.accept.Logger = cfg.Listener, cfg.Places, cfg.Logger
	s.accept.Pool = stream.SentinelClients
	s.accept.New = func(socket net.Conn) stream.Served { return newConn(s, socket) }
	s.accept.Refuse = func(socket net.Conn) {
		s.rejected.Add(1)
		_, _ = socket.Write([]byte("-ERR max number of clients reached\r\n")) // if it fails, the client is gone
	}
	s.watcher = &watcher{cfg: &s.cfg, publish: s.publish, disconnect: s.disconnect}
	s.watching.Go(func() { s.watcher.run(s.ctx) })
	return s
}

// Serve accepts connections. It returns nil after Shutdown or Close, or the error of the listener.
func (s *Server) Serve() error { return s.accept.Serve() }

// Shutdown closes the connections, and waits for them until ctx ends. Clients ask another Sentinel then. A master that
// stops has just handed over, so the hooks still hear of its successor.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	err := s.accept.Shutdown(ctx)
	if s.cfg.Hooks != nil {
		s.cfg.tellHooks(s.awaitMasterUntil(ctx))
		s.cfg.Hooks.Shutdown(ctx)
	}
	return errors.Join(err, s.Close())
}

func (c *Config) tellHooks(v View) {
	if c.Hooks != nil && v.hasMaster() {
		c.Hooks.NoteMaster(v.Master.Node, v.Master.Address, v.Epoch)
	}
}

// Close closes the listener and all connections, and waits for all goroutines. It may be called again.
func (s *Server) Close() error {
	s.stop()
	s.watching.Wait()
	if s.cfg.Hooks != nil {
		s.cfg.Hooks.Close()
	}
	return s.accept.Close()
}

func (s *Server) publish(e event) {
	for _, c := range s.accept.Open() {
		c.(*conn).offer(e)
	}
}

func (s *Server) subscribers() (all []*conn) {
	for _, served := range s.accept.Open() {
		if c := served.(*conn); c.isSubscriber.Load() {
			all = append(all, c)
		}
	}
	return all
}

// disconnect makes subscribers turn to another Sentinel. Other clients are sent on when they ask for the master.
func (s *Server) disconnect() {
	for _, c := range s.subscribers() {
		c.Close()
	}
}
