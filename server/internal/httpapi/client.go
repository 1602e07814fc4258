package httpapi

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
)

const (
	// clientCost is the minimum memory of a connection, in bytes: a goroutine and the buffers of
	// net/http.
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

// clientKey is the key of the client in the context of its requests.
type clientKey struct{}

// client is a connection to this front. It can be closed at any time. What the client is told
// depends on the stage.
type client struct {
	net.Conn
	origin  *origin.Conn
	account *budget.Account
	over    chan struct{}  // closed by end
	held    budget.Part    // by the request, for the goroutine that serves it
	head    head           // likewise
	samples reqlog.Samples // likewise

	writing atomic.Bool

	// counting guards head and held until a request is served. net/http reads ahead on another goroutine, and starts that before the handler.
	counting sync.Mutex

	mu    sync.Mutex
	stage stage
	since time.Time // start of the stage
	last  bool      // the answer that is being sent is the last one
}

func newClient(conn net.Conn, memory *budget.Budget, samples reqlog.Samples) *client {
	c := &client{Conn: conn, over: make(chan struct{}), since: time.Now(), samples: samples}
	c.origin = origin.NewConn(stream.NewSocket(conn))
	c.account = memory.Open(c.end)
	c.account.Watch(c.activity)
	c.account.Add(clientCost)
	c.held.Account = c.account
	return c
}

// enter begins a stage. If the client must go, its last answer gets a short time to be sent.
func (c *client) enter(s stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stage, c.since = s, time.Now()
	if s == idle {
		c.origin.NoteAnswered()
	}
	if s == answering && c.account.Ended() {
		c.last = true
		_ = c.SetWriteDeadline(c.since.Add(stream.LingerTimeout))
	}
}

// Read counts the memory of a request's headers while they arrive, and refuses headers that are too
// long.
func (c *client) Read(p []byte) (int, error) {
	n, err := c.origin.Read(p)
	c.account.Progress(n)
	c.counting.Lock()
	defer c.counting.Unlock()
	if n > 0 && c.inHead() {
		c.head.add(p[:n])
		c.held.Set(headCost * c.head.bytes)
		if why := c.head.excess(); why != "" {
			sendProblem(c.Conn, &problem{status: http.StatusRequestHeaderFieldsTooLarge, kind: "too-large", detail: why})
			stream.Linger(c.Conn, stream.LingerTimeout) // the client is still sending, and a reset would take the answer from it
			_ = c.Conn.Close()
			return 0, io.EOF
		}
	}
	return n, err
}

// beginServing ends the headers of a request, and returns how many bytes they have.
func (c *client) beginServing() int {
	c.counting.Lock()
	defer c.counting.Unlock()
	c.enter(serving)
	return c.head.bytes
}

// inHead reports whether the bytes that have just arrived belong to headers. The first bytes after
// a request begin new headers.
func (c *client) inHead() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage == idle {
		c.stage, c.since, c.head = heading, time.Now(), head{}
	}
	return c.stage == heading
}

// head counts the request line and headers that have arrived.
type head struct {
	bytes int // may include the first bytes of the body
	own   int // bytes without those
	lines int
	line  int  // bytes in the last line
	whole bool // the headers are complete
}

func (h *head) add(b []byte) {
	h.bytes += len(b)
	for _, c := range b {
		if h.whole {
			return
		}
		h.own++
		switch {
		case c == '\n' && h.line > 0:
			h.lines, h.line = h.lines+1, 0
		case c == '\n':
			h.whole = h.lines > 0 // empty lines before a request are ignored
		case c != '\r':
			h.line++
		}
	}
}

// excess names the limit that the headers exceed, or returns "".
func (h *head) excess() string {
	switch {
	case h.lines > maxLines:
		return fmt.Sprintf("the request has more than %d headers", maxLines-1)
	case h.own > maxHeader:
		return fmt.Sprintf("the request line and the headers have more than %d bytes, the limit", maxHeader)
	}
	return ""
}

// CloseWrite closes a connection whose client may still be sending. It keeps reading for a moment,
// so that the client can read its answer.
func (c *client) CloseWrite() error {
	stream.Linger(c.Conn, stream.LingerTimeout)
	return nil
}

// Write shows how fast the client reads.
func (c *client) Write(p []byte) (written int, err error) {
	c.writing.Store(true)
	defer c.writing.Store(false)
	for part := range slices.Chunk(p, stream.WriteStep) {
		n, err := c.Conn.Write(part)
		written += n
		c.account.Progress(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (c *client) activity() budget.Activity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return budget.Activity{Serving: c.stage == serving || c.stage == streaming, Unread: c.writing.Load()}
}

// end is called if the node needs the memory of this client.
func (c *client) end(string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.over)
	switch {
	case c.stage == receiving:
		_ = c.SetReadDeadline(time.Now()) // readBody returns the reason
	case c.stage == serving || c.last: // readAnswer returns the reason, or this answer is the last one
	default:
		_ = c.Close()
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
	case heading, receiving:
		turnAway(c.Conn, crowded("the request was too slow, and the node is at its connection limit"))
	default:
		_ = c.Close()
	}
}

func crowded(why string) *problem {
	return &problem{status: http.StatusServiceUnavailable, kind: "crowded", detail: why}
}

// turnAway sends an error and closes the connection.
func turnAway(conn net.Conn, p *problem) {
	defer conn.Close()
	sendProblem(conn, p)
}

// sendProblem does not block: nothing else was written, so the socket accepts the few bytes. The deadline is for other kinds of connections.
func sendProblem(conn net.Conn, p *problem) {
	if conn.SetWriteDeadline(time.Now().Add(100*time.Millisecond)) != nil {
		return
	}
	body := p.body()
	// If this fails, the client is gone.
	_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
		p.status, http.StatusText(p.status), problemType, len(body), body)
}
