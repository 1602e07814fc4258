package http1

import (
	"io"
	"net/http"
	"time"
)

// maxSkipped is how many bytes of a body are read and dropped to keep the connection, if the answer has not needed them.
const maxSkipped = 256 << 10

// body is the Body of the present request.
type body struct {
	conn   *Conn
	parsed io.Reader
	left   int64 // bytes; -1: chunks, whose end has not come
	held   bool  // the client waits for "100 Continue"
}

func (b *body) begin(r *http.Request) error {
	c := b.conn
	b.parsed = r.Body
	b.left = r.ContentLength
	b.held = b.left != 0 && c.chunks && expectsContinue(r)
	r.Body = b
	hasArrived := b.left >= 0 && b.left <= int64(c.in.Buffered())
	if hasArrived {
		return nil
	}
	return c.socket.WaitAtMost(c.cfg.BodyTimeout, time.Now())
}

func (b *body) Read(p []byte) (int, error) {
	if b.held {
		b.held = false
		_, err := io.WriteString(b.conn.socket, "HTTP/1.1 100 Continue\r\n\r\n")
		if err != nil {
			return 0, err
		}
	}
	n, err := b.parsed.Read(p)
	switch {
	case b.left > 0:
		b.left -= int64(n)
	case err == io.EOF:
		b.left = 0
	}
	if err != nil && err != io.EOF {
		b.conn.last = true
	}
	return n, err
}

// Close does nothing. The answer decides about the unread bytes.
func (b *body) Close() error { return nil }

// finish reads the rest of the body, or else ends the connection.
func (b *body) finish() {
	c := b.conn
	if b.left > 0 && b.left <= maxSkipped && !b.held && !c.last {
		_, _ = io.Copy(io.Discard, b) // left tells the outcome
	}
	c.last = c.last || b.left != 0
}
