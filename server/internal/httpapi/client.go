package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/http1"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/transport/certs"
)

const (
	// clientCost is the minimum memory of a connection, in bytes: a goroutine and its buffers.
	clientCost = 32 << 10
	// headCost is the memory for headers, as a multiple of their bytes.
	headCost = 3
	// maxLines is the maximum number of header lines. Each becomes an entry of a map, which takes
	// much more memory than a short line.
	maxLines = 128
	// patience is how long the node waits for a client while all places are taken. After that, a
	// new HTTP connection may take its place.
	patience = time.Second
)

// stage is the state of a connection.
type stage int

const (
	idle      stage = iota // between two requests
	heading                // headers of a request are arriving
	receiving              // the body of a request is arriving
	serving                // the client waits for the node
	answering              // the answer is being sent
	streaming              // changes are being sent as they happen
)

// client is a connection to this front. It can be closed at any time. What the client is told
// depends on the stage.
type client struct {
	server  *Server
	socket  *socket
	account *budget.Account
	over    chan struct{}   // closed by end
	ctx     context.Context // ends with the connection, and has its origin
	cancel  context.CancelFunc

	// Only the goroutine that serves the connection uses these.
	wire      *http1.Conn
	held      budget.Part // by the request
	samples   reqlog.Samples
	from      access.Origin // known from the first request on
	knownHost string        // the last header Host that was admitted
	lookups   lookups

	mu       sync.Mutex
	stage    stage
	since    time.Time // start of the stage
	last     bool      // the answer that is being sent is the last one
	draining bool
}

func newClient(s *Server, conn net.Conn) *client {
	cfg := &s.cfg
	c := &client{server: s, over: make(chan struct{}), since: time.Now(), samples: cfg.Requests.Samples()}
	c.socket = newSocket(conn, cfg.WriteTimeout)
	c.ctx, c.cancel = context.WithCancel(origin.With(context.Background(), c.socket.origin))
	c.account = cfg.Memory.Open(c.end)
	c.account.Watch(c.activity)
	c.account.Add(clientCost)
	c.socket.account = c.account
	c.held.Account = c.account
	c.wire = http1.NewConn(c.socket, http1.Config{
		MaxHead:       maxHeader,
		MaxLines:      maxLines,
		HeaderTimeout: cfg.HeaderTimeout,
		BodyTimeout:   cfg.BodyTimeout,
		IdleTimeout:   cfg.IdleTimeout,
		HeadGrew:      func(bytes int) { c.held.Set(headCost * bytes) },
		Gone:          c.cancel,
	})
	return c
}

// Run implements stream.Served.
func (c *client) Run() {
	defer c.server.clients.remove(c)
	defer c.account.Close()
	defer c.Close()
	defer c.survivePanic()
	more := true
	for more {
		more = c.serveNext()
	}
}

// survivePanic keeps the fault of one request from ending the node.
func (c *client) survivePanic() {
	cause := recover()
	if cause != nil {
		c.server.cfg.Logger.Error("an HTTP request has caused a panic", "err", fmt.Sprintf("%v\n%s", cause, debug.Stack()))
	}
}

// serveNext waits for a request, and answers it.
func (c *client) serveNext() (more bool) {
	err := c.wire.AwaitRequest(c.since)
	if err != nil {
		return false
	}
	c.enter(heading)
	request, headBytes, err := c.wire.ReadRequest()
	refusal, refused := errors.AsType[*http1.Refusal](err)
	switch {
	case refused:
		(&call{server: c.server, client: c}).answer(answer{}, problemOf(refusal))
	case err != nil:
		return false
	default:
		c.serve(request, headBytes)
	}
	c.held.Set(0)
	c.enter(idle)
	if c.wire.Reusable() && !c.isEnding() {
		return true
	}
	if c.wire.HasUnread() {
		stream.Linger(c.socket.Conn, stream.LingerTimeout)
	}
	return false
}

func (c *client) serve(request *http.Request, headBytes int) {
	if c.from.Address == "" { // the handshake of TLS is done now
		c.from = certs.OriginOf(c.socket.Conn)
	}
	begun := c.enter(serving)
	if c.ctx.Err() != nil { // closed while the request arrived, so no answer could leave
		return
	}
	call := &call{server: c.server, client: c, request: request, begun: begun}
	call.hold(headCost * headBytes)
	call.run()
}

// enter begins a stage, and returns the time. If the client must go, its last answer gets a short time to be sent.
func (c *client) enter(s stage) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stage = s
	c.since = time.Now()
	if s == idle {
		c.socket.origin.NoteAnswered()
	}
	if s == answering && c.account.Ended() {
		c.last = true
		c.socket.writeTimeout = stream.LingerTimeout
	}
	return c.since
}

// isEnding reports whether the connection takes no further request.
func (c *client) isEnding() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.draining || c.account.Ended() || c.ctx.Err() != nil
}

// Drain implements stream.Served.
func (c *client) Drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	if c.stage == idle {
		c.Close()
	}
}

// GiveUp implements stream.Served.
func (c *client) GiveUp() { c.Close() }

// Close implements stream.Served.
func (c *client) Close() {
	c.cancel()
	c.account.Interrupt()
	_ = c.socket.Close() // it may be closed already
}

func (c *client) activity() budget.Activity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return budget.Activity{Serving: c.stage == serving || c.stage == streaming, Unread: c.socket.writing.Load()}
}

// end is called if the node needs the memory of this client.
func (c *client) end(string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.over)
	switch {
	case c.stage == receiving:
		_ = c.socket.Conn.SetReadDeadline(time.Now()) // readBody returns the reason
	case c.stage == serving || c.last: // readAnswer returns the reason, or this answer is the last one
	default:
		c.cancel()
		_ = c.socket.Close()
	}
}

// waited returns how long the node has been waiting for this client.
func (c *client) waited() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if waited := time.Since(c.since); c.stage != serving && c.stage != streaming && waited >= patience {
		return waited
	}
	return 0
}

// giveWay closes the connection, to free its place for another client. If a request was arriving,
// the client gets an error first.
func (c *client) giveWay() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.stage {
	case serving, streaming: // a request has just arrived: it is served, although this is one connection too many
		c.draining = true
	case heading, receiving:
		sendProblem(c.socket.Conn, crowded("the request was too slow, and the node is at its connection limit"))
		c.Close()
	default:
		c.Close()
	}
}
