package http1

import (
	"bytes"
	"fmt"
	"net/http"
)

// head measures the request line and the headers while they arrive. The parser has no limit.
type head struct {
	bytes    int
	lines    int
	hasText  bool // the last line has more than carriage returns
	complete bool
	broken   bool // the socket has failed before that
	refused  bool
}

func (h *head) add(arrived []byte) {
	for len(arrived) > 0 && !h.complete {
		line, rest, ended := bytes.Cut(arrived, []byte("\n"))
		h.bytes += len(arrived) - len(rest)
		h.hasText = h.hasText || len(line) > 1 || len(line) == 1 && line[0] != '\r'
		arrived = rest
		switch {
		case !ended:
		case h.hasText:
			h.lines++
			h.hasText = false
		default:
			h.complete = true
		}
	}
}

// excess returns nil if the head is within the limits.
func (h *head) excess(cfg *Config) *Refusal {
	const status = http.StatusRequestHeaderFieldsTooLarge
	switch {
	case h.lines > cfg.MaxLines:
		return &Refusal{status, fmt.Sprintf("the request has more than %d headers", cfg.MaxLines-1)}
	case h.bytes > cfg.MaxHead:
		return &Refusal{status, fmt.Sprintf("the request line and the headers have more than %d bytes, the limit", cfg.MaxHead)}
	}
	return nil
}

// headReader is the socket as the buffer reads it. It fails once a head is over its limits.
type headReader struct{ conn *Conn }

func (r headReader) Read(p []byte) (int, error) {
	c := r.conn
	if c.head.complete {
		return c.socket.Read(p)
	}
	if refusal := c.head.excess(&c.cfg); refusal != nil {
		return 0, refusal
	}
	n, err := c.socket.Read(p)
	c.head.add(p[:n])
	c.head.broken = c.head.broken || err != nil
	c.cfg.HeadGrew(c.head.bytes)
	return n, err
}
