package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/sys/defaults"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/internal/httpserver"
	"github.com/ringraft/ringraft/transport/caller"
)

// Config configures a [Server]. A field is required unless its comment gives a default. Origins and Hosts may be empty.
type Config struct {
	Listener net.Listener   // the server closes it
	Cluster  *caller.Caller // from within a node
	// Replicas answers reads from this node's memory. If it is nil, all reads go through Cluster.
	Replicas op.Looker
	// Ready returns nil if the node takes requests for all groups. Otherwise its error gives the
	// reason in one sentence.
	Ready func() error
	// Shortage says why the cluster has too few working replicas, or returns "".
	Shortage func() string
	// MayStop returns nil if the cluster can do without this node now.
	MayStop func(context.Context) error
	Logger  *slog.Logger
	// Memory limits the memory of all clients of the node together. nil is no limit.
	Memory *budget.Budget
	// Held refuses keys that only a stalled move from Redis keeps alive. It may be nil.
	Held *helddeadline.Guard

	// Requests gets what is notable about requests.
	Requests *reqlog.Log
	// Origins are the origins of web pages that may use the server, for example
	// https://example.org. "*" means all. Browsers keep pages of other origins out.
	Origins []string
	// Hosts are more names for the node in requests. Addresses, localhost and the hosts of Origins
	// are always allowed. "*" means any. See [httpserver.Names].
	Hosts []string

	// Places limits the connections of all the node's servers for clients together. More are refused
	// with a reason.
	Places      *stream.Places
	MaxRequests int   // served at the same time, after they have arrived; more get status 429. 0: 1,024
	MaxBody     int64 // bytes of a request's body, four times as many for a transaction; more get status 413. 0: 32 MiB

	// Users are those of the cluster.
	Users *access.Directory

	RequestTimeout time.Duration // for the cluster's answer. 0: 5 s
	HeaderTimeout  time.Duration // from a request's first byte to the end of its headers. 0: 10 s
	BodyTimeout    time.Duration // from there to the end of its body. 0: 30 s
	WriteTimeout   time.Duration // for an answer to leave. 0: 30 s
	IdleTimeout    time.Duration // without a request. 0: 2 minutes
}

func (cfg Config) withDefaults() (Config, error) {
	if cfg.Listener == nil || cfg.Cluster == nil || cfg.Ready == nil {
		return cfg, errors.New("http server: Listener, Cluster and Ready must be set")
	}
	return cfg, errors.Join(
		defaults.Set("MaxRequests", &cfg.MaxRequests, 1024),
		defaults.Set("MaxBody", &cfg.MaxBody, 32<<20),
		defaults.Set("RequestTimeout", &cfg.RequestTimeout, 5*time.Second),
		defaults.Set("HeaderTimeout", &cfg.HeaderTimeout, 10*time.Second),
		defaults.Set("BodyTimeout", &cfg.BodyTimeout, 30*time.Second),
		defaults.Set("WriteTimeout", &cfg.WriteTimeout, 30*time.Second),
		defaults.Set("IdleTimeout", &cfg.IdleTimeout, 2*time.Minute),
	)
}

// maxHeader bounds a request's line and headers, in bytes. It has room for the longest key, percent-encoded in the path and in the query, and
// for a session token of a thousand groups.
const maxHeader = 2*3*op.MaxLongKey + 64<<10

// Server serves HTTP/1.1 on a listener.
type Server struct {
	cfg       Config
	acceptor  *stream.Acceptor
	resources []resource
	openapi   func() []byte
	origins   *origins
	hosts     httpserver.Names
	flights   flights
	clients   clients
	slots     chan struct{} // held by each request to the cluster
	waiting   chan struct{} // held by each that waits for something to happen
	streams   streams
	patience  context.Context // ends with Shutdown, and with it all that waits
	hurry     context.CancelFunc
	encoders  chan struct{} // held by each large answer while it is built
}

// NewServer returns a server. Call Serve to start it.
func NewServer(cfg Config) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, resources: resources(), slots: make(chan struct{}, cfg.MaxRequests), waiting: make(chan struct{}, cfg.MaxRequests), encoders: make(chan struct{}, runtime.GOMAXPROCS(0))}
	s.streams.most = max(1, cfg.MaxRequests/2)
	s.patience, s.hurry = context.WithCancel(context.Background())
	for _, r := range s.resources {
		for i := range r.actions {
			r.actions[i].usage = new(usage.Counts)
		}
	}
	s.flights.marks = map[digest]digest{}
	s.openapi = sync.OnceValue(func() []byte { return describe(s.resources) })
	if s.origins, err = newOrigins(cfg.Origins); err != nil {
		return nil, err
	}
	s.hosts = newHosts(cfg.Hosts, cfg.Origins)
	s.clients.open = map[*client]struct{}{}
	s.acceptor = s.newAcceptor()
	return s, nil
}

// Serve accepts connections. It returns nil after Shutdown or Close, or the error of the listener.
func (s *Server) Serve() error { return s.acceptor.Serve() }

// Shutdown stops accepting connections, answers the requests that were taken, and closes the
// connections. What waits for something to happen ends at once. If ctx ends first, Shutdown closes
// what is left, and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.hurry()
	return s.acceptor.Shutdown(ctx)
}

// Close closes the listener and all connections, and waits until no request is left. It may be called again.
func (s *Server) Close() error {
	s.hurry()
	return s.acceptor.Close()
}

// Usage ranges over the requests of clients, by the operation's id in the OpenAPI document.
func (s *Server) Usage(yield func(operation string, counts *usage.Counts) bool) {
	for _, r := range s.resources {
		for _, a := range r.actions {
			if !yield(a.id, a.usage) {
				return
			}
		}
	}
}

// Clients returns the number of open connections.
func (s *Server) Clients() int { return s.clients.count() }
