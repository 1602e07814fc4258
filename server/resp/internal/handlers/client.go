package handlers

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/failover"
	"github.com/ringraft/ringraft/server/resp/internal/frequency"
	"github.com/ringraft/ringraft/server/resp/internal/keyspace"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// Config is the parts of a server that the handlers need. All fields are required.
type Config struct {
	Cluster    *caller.Caller
	Replicas   exec.Replicas
	Catalog    *command.Catalog
	Queues     *waiting.Queues
	Deliveries *delivery.Tracker
	KeyCounter *keyspace.Counter

	// View returns the cluster as the client's port presents it.
	View   func(*session.Session) (*topology.View, error)
	Uptime func() time.Duration // the clock of command.Request.Begun

	CommandTimeout time.Duration
	MaxAnswer      int // bytes of keys and values
}

// Server is the state that the handlers of all connections share. Any goroutine may use it.
type Server struct {
	cfg  Config
	uses frequency.Table // counts only under an LFU policy

	flushTurns sync.Map // by command.DB, a channel that is full while a flush begins
}

// NewServer returns a server.
func NewServer(cfg Config) *Server { return &Server{cfg: cfg} }

// Connection is the network side of a [Client]. A pusher's goroutine may call Ending and Closed.
type Connection interface {
	// Address returns the client's address.
	Address() string
	// Ending reports whether the client has closed its direction of the socket.
	Ending() bool
	// Closed reports whether the server has given up the connection.
	Closed() bool
	Close()
	// RouteBlocked returns MOVED if a command may no longer wait at a key here. The channel is closed when the answer may change.
	RouteBlocked(key []byte) (changed <-chan struct{}, err error)
}

// Client is a connection as the handlers see it. Its fields never change. It runs one handler at a time.
type Client struct {
	server     *Server
	connection Connection
	session    *session.Session
	pipeline   *pipeline.Pipeline // is running the handler's command
	failover   *failover.Client
}

// NewClient returns the client of a connection.
func (s *Server) NewClient(c Connection, state *session.Session, p *pipeline.Pipeline, f *failover.Client) *Client {
	return &Client{server: s, connection: c, session: state, pipeline: p, failover: f}
}

// Handler runs a command, and writes its reply. An error replaces the reply.
type Handler func(c *Client, q command.Request, r *wire.Reply) error

// limited returns the context of a command. It ends with the command's time limit, and when the client leaves.
func (c *Client) limited() (context.Context, context.CancelFunc) { return c.limitedAs(false) }

// limitedAs is limited for a command that may be long. A run under a prefix lock has its own context.
func (c *Client) limitedAs(long bool) (context.Context, context.CancelFunc) {
	if tx := c.pipeline.Tx(); tx != nil && tx.Locking().HasLock() {
		return tx.Context(), func() {}
	}
	return c.session.Time.For(long)
}

// do executes an operation at the connection's read level, and waits for its result.
func (c *Client) do(ctx context.Context, o op.Op) op.Result {
	return c.pipeline.Do(ctx, o, c.session.Options)
}

// readFresh is do for a read of the latest state.
func (c *Client) readFresh(ctx context.Context, o op.Op) op.Result {
	return c.pipeline.Do(ctx, o, c.session.Options.At(op.Fresh))
}

// newPart returns a new part of the connection's memory account. The caller must release it.
func (c *Client) newPart() budget.Part { return budget.Part{Account: c.session.Account} }
