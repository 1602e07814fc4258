// Package admin has the commands that inspect and configure a server: INFO, CONFIG, ACL, CLIENT, COMMAND, SLOWLOG, LATENCY and HOTKEYS. It
// also records the commands of all connections for them.
//
// Invariants:
//
//   - The slow log never shows a password.
package admin

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement/priority"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/keyspace"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/certs"
)

// Node is what these commands need from their node. shard.Node documents the methods.
type Node interface {
	// ID is the node's name.
	ID() string
	// Starting returns why the node takes no commands yet, or nil.
	Starting() error
	RecordUseOf(key []byte) sizing.RecordUse
	DiskError() error
}

// Config is the parts of a server that these commands show or change. All fields but Dump and ACLFile are required.
type Config struct {
	Node       Node
	Cluster    *caller.Caller
	Version    string
	RunID      string // of this process
	Standalone bool
	KeepAlive  *stream.KeepAlive
	Priority   *priority.Setting

	Users    *access.Directory
	Requests *reqlog.Log
	Places   *stream.Places
	Settings SettingStore
	Catalog  *command.Catalog
	Broker   *pubsub.Broker
	Tracked  *tracking.Table
	Memory   *budget.Budget // for clients; may be nil

	Clients     func() []*Client
	CountKeys   func(*session.Session) (keyspace.Counts, error)
	StatusOf    func(ctx context.Context, node string) clusterop.NodeStatus
	Replication func(*session.Session) []string // the lines of INFO replication

	Dump        startup.Dump
	ACLFile     startup.ACLFile
	AllChannels bool // new users get them
	Directives  *redisconf.Runtime
	Logger      *slog.Logger
	Background  func(work func(context.Context)) // runs work until the server stops
}

// Server is the administrative state of a server.
type Server struct {
	Config
	started     time.Time
	idleSeconds atomic.Int64
	denials     denials
	saves       saves
	limit       atomic.Pointer[recordLimit]
	memory      processMemory
	traffic     atomic.Pointer[traffic] // the last session of HOTKEYS; nil: there is none
}

// NewServer returns a server with the settings that CONFIG SET has saved.
func NewServer(cfg Config) *Server {
	s := &Server{Config: cfg, started: time.Now()}
	s.loadSettings()
	return s
}

// Uptime is the clock of command.Request.Begun. It is cheaper than the time of day.
func (s *Server) Uptime() time.Duration { return time.Since(s.started) }

// Zone returns the node's zone, or "".
func (s *Server) Zone() string {
	node, _ := s.Cluster.Map().Node(s.Node.ID())
	return node.Zone
}

// IdleLimit returns how long a connection may send no command. It may stay up to 1/32 longer. 0 is no limit.
func (s *Server) IdleLimit() time.Duration { return time.Duration(s.idleSeconds.Load()) * time.Second }

// SetIdleTimeout changes that limit for all connections, including those that are idle now.
func (s *Server) SetIdleTimeout(seconds int64) {
	s.idleSeconds.Store(seconds)
	for _, c := range s.Clients() {
		c.RestartIdle()
	}
}

// Profiles reports whether HOTKEYS needs each command to be recorded by itself.
func (s *Server) Profiles() bool { return s.traffic.Load().runs() }

// Mode is how a server describes itself. Some clients choose their own mode by it.
type Mode struct {
	Name             string
	inInfo, inConfig string // whether the cluster is enabled
}

// Standalone reports whether the client sees one Redis, and not a node of a Redis Cluster.
func (c *Client) Standalone() bool { return c.Server.Standalone && !c.Session.ClusterPort }

// Mode returns that of the client's port.
func (c *Client) Mode() Mode {
	if c.Standalone() {
		return Mode{"standalone", "0", "no"}
	}
	return Mode{"cluster", "1", "yes"}
}

// Client is a connection as these commands see it. Any goroutine may call its functions.
type Client struct {
	Server  *Server
	Figures *Figures // of its port
	Session *session.Session
	Socket  net.Conn

	Unsent      func() int // bytes of replies
	LastActive  func() time.Time
	RestartIdle func() // applies a new idle timeout
	Close       func()
}

// Handler runs a command, and writes its reply.
type Handler func(c *Client, q command.Request, r *wire.Reply) error

// Subcommand is a row in the table of a container, such as CLIENT.
type Subcommand struct {
	command.Spec
	Serve Handler
}

// UserName returns the name of the connection's user, as Redis has it.
func (c *Client) UserName() string {
	return cmp.Or(c.Session.Label().User, certs.OriginOf(c.Socket).User, session.DefaultUser)
}

// Record passes a command that has ended to the slow log and to HOTKEYS. See pipeline.Client.
func (c *Client) Record(q *command.Request, queued []command.Request, size int, timing stats.Timing) {
	switch {
	case timing.Blamed:
		c.noteSlow(q, queued, timing.Step, timing.Stages)
	case c.Server.Requests.WantsAll():
		c.noteSlow(q, queued, timing.Share, clusterop.Stages{})
	}
	if t := c.Server.traffic.Load(); t != nil {
		t.note(effort{timing.Work(), int64(size)}, q.KeyArgs()...)
	}
}

// do executes an operation with the client's rights.
func (c *Client) do(ctx context.Context, o op.Op) op.Result {
	if ctx.Err() != nil {
		return op.Fail(op.Unavailable(wire.Overdue))
	}
	return c.Server.Cluster.Do(ctx, o, c.Session.Options)
}
