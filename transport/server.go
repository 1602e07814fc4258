package transport

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/sys/defaults"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// Handler answers requests. It may also be a [Looker].
type Handler interface {
	// Serve takes a request. It must not block. It calls reply once, at any time and from any
	// goroutine. The requests of one connection come one after another, in their order. Requests of
	// several connections come at the same time. The handler owns the memory of req. Small requests
	// share a block of up to 16 KiB, so copy what you keep for long. With ServerConfig.Memory, a read
	// whose answer had to wait for memory comes once more, out of that order.
	Serve(req op.Request, reply op.Replier)
}

// ServerConfig configures a [Server]. Only Listener and Handler are required.
type ServerConfig struct {
	Listener net.Listener // the server closes it
	Handler  Handler
	Logger   *slog.Logger // nil: slog.Default
	// Memory limits the memory of all clients of the node together. nil is no limit.
	Memory *budget.Budget
	// Held refuses keys that only a stalled move from Redis keeps alive. It may be nil.
	Held *helddeadline.Guard

	// Requests gets what is notable about requests. nil is a log of this server alone.
	Requests *reqlog.Log
	// Users are those of the cluster. nil: everybody may do everything.
	Users *access.Directory

	// Places limits the connections of all the node's servers for clients together. More are refused
	// with a reason. nil is 4,096 connections of this server alone.
	Places *stream.Places
	// MaxPending is how many requests of a connection may be unanswered. Then the server reads no
	// more from it until half are answered. 0 is 1,024.
	MaxPending int
	// MaxUnsent is how many bytes of answers may wait for a client. Then the server reads no more
	// from it until half are sent. Requests that were taken before may add answers up to 16 times
	// this. After that they get a short error instead. 0 is 4 MiB.
	MaxUnsent int

	IdleTimeout  time.Duration // without a request in flight, or up to 1/32 longer; 0: 10 minutes
	FrameTimeout time.Duration // from the first to the last byte of a frame; 0: 30 s
	WriteTimeout time.Duration // for a write without any progress; 0: 10 s
	// DrainTimeout is how long a connection that ends waits for missing answers. 0 is 10 s.
	DrainTimeout time.Duration
}

// withDefaults returns the configuration with its zeros filled in, or what is wrong.
func (cfg ServerConfig) withDefaults() (ServerConfig, error) {
	if cfg.Listener == nil || cfg.Handler == nil {
		return cfg, errors.New("transport server: Listener and Handler must be set")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Places == nil {
		cfg.Places = stream.NewPlaces(4096, cfg.Logger)
	}
	if cfg.Requests == nil {
		cfg.Requests = reqlog.New()
	}
	if cfg.Users == nil {
		cfg.Users = access.Open()
	}
	return cfg, errors.Join(
		defaults.Set("MaxPending", &cfg.MaxPending, 1024),
		defaults.Set("MaxUnsent", &cfg.MaxUnsent, 4<<20),
		defaults.Set("IdleTimeout", &cfg.IdleTimeout, 10*time.Minute),
		defaults.Set("FrameTimeout", &cfg.FrameTimeout, 30*time.Second),
		defaults.Set("WriteTimeout", &cfg.WriteTimeout, 10*time.Second),
		defaults.Set("DrainTimeout", &cfg.DrainTimeout, 10*time.Second),
	)
}

// Server accepts connections, and hands their requests to a handler. It needs two goroutines per
// connection, and none per request. Its Shutdown answers the requests that were taken, and says
// goodbye.
type Server struct {
	stream.Acceptor
	cfg    ServerConfig
	pieces stream.Pieces
	// These limit warnings that clients can cause.
	evictions, strangers, hanging stream.Throttle
	started                       time.Time
	usage                         [256]*usage.Counts // by code; nil: clients do not send it
}

// NewServer returns a server. Call Serve to start it.
func NewServer(cfg ServerConfig) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, started: time.Now()}
	for code := range s.usage {
		switch op.SpecOf(op.Code(code)).Class {
		case op.ClassRead, op.ClassWrite, op.ClassCluster:
			s.usage[code] = new(usage.Counts)
		}
	}
	s.Listener, s.Places, s.Logger = cfg.Listener, cfg.Places, cfg.Logger
	s.New = func(conn net.Conn) stream.Served { return newServerConn(s, conn) }
	s.Overflow = s.admitAdmin
	s.Refuse = func(conn net.Conn) {
		res := op.Fail(s.errFull())
		// A client that is gone has no use for the reason.
		_, _ = conn.Write(appendResult(nil, kindGoodbye, 0, &res))
	}
	return s, nil
}

// admitAdmin gives a connection a reserved place. It ends unless its user turns out to be an administrator.
func (s *Server) admitAdmin(conn net.Conn) (stream.Served, stream.Pool) {
	placed := s.Places.Take(stream.NativeAdmins)
	if !placed {
		return nil, stream.NativeAdmins
	}
	c := newServerConn(s, conn)
	c.reserved = true
	return c, stream.NativeAdmins
}

func (s *Server) errFull() *op.Error {
	return op.Unavailable("too many connections; the limit is %d", s.Places.Limit())
}

// count counts a request that was answered.
func (s *Server) count(a *answer, res *op.Result) {
	counts := s.usage[a.code]
	if counts == nil {
		return
	}
	var took time.Duration
	if a.begun == 0 {
		counts.Calls.Add(1)
	} else {
		counts.AddBurst(1, s.started.Add(a.begun))
		took = time.Since(s.started) - a.begun
	}
	a.note(took, res)
	if res.Err != nil {
		counts.Failed.Add(1)
	}
}

// Usage ranges over the requests of clients, by operation.
func (s *Server) Usage(yield func(operation string, counts *usage.Counts) bool) {
	for code, counts := range s.usage {
		if counts != nil && !yield(op.Code(code).String(), counts) {
			return
		}
	}
}

// Clients returns the number of open connections.
func (s *Server) Clients() int { return s.Len() }
