package http1

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// maxBlanks is how many bytes of line breaks may come before a request. Old clients send them behind a body (RFC 9112, 2.2).
const maxBlanks = 4

// Refusal is a request that cannot be served. Answer it with Status: the connection ends after that.
type Refusal struct {
	Status int
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

// AwaitRequest returns once the first byte of the next request has arrived. now is the present time.
func (c *Conn) AwaitRequest(now time.Time) error {
	timeout := c.cfg.HeaderTimeout
	if c.served {
		timeout = c.cfg.IdleTimeout
	}
	if err := c.socket.WaitAtMost(timeout, now); err != nil {
		return err
	}
	for range maxBlanks {
		first, err := c.in.Peek(1)
		if err != nil {
			return err
		}
		if first[0] != '\r' && first[0] != '\n' {
			break
		}
		_, _ = c.in.Discard(1) // it has arrived
	}
	return nil
}

// ReadRequest reads the head of a request. It also returns the size of that head. Only a [*Refusal] needs an answer.
func (c *Conn) ReadRequest() (_ *http.Request, headBytes int, _ error) {
	c.served = true
	c.headers = reuse.Empty(c.headers)
	c.headOnly = false
	c.head = head{}
	arrived, _ := c.in.Peek(c.in.Buffered()) // cannot fail
	c.head.add(arrived)
	if !c.head.complete {
		if err := c.socket.WaitAtMost(c.cfg.HeaderTimeout, time.Now()); err != nil {
			return nil, 0, err
		}
	}
	request, err := http.ReadRequest(c.in)
	if c.head.broken { // the parser takes half a line for a whole one
		return nil, 0, io.ErrUnexpectedEOF
	}
	if refusal := c.check(request, err); refusal != nil {
		c.head.refused = true
		c.last = true
		return nil, 0, refusal
	}
	c.headOnly = request.Method == http.MethodHead
	c.chunks = request.ProtoAtLeast(1, 1)
	c.last = request.Close || hasDoubtfulEnd(request)
	return request, c.head.bytes, c.body.begin(request)
}

// hasDoubtfulEnd reports whether a proxy may have seen the end of a request elsewhere. The parser hides a Content-Length beside a
// Transfer-Encoding, and any Transfer-Encoding of HTTP/1.0. The rest of the body would then look like a request that the proxy never saw
// (RFC 9112, 6.1 and 11.2).
func hasDoubtfulEnd(r *http.Request) bool {
	return len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1)
}

// check returns nil if the parser has returned a valid request.
func (c *Conn) check(r *http.Request, err error) *Refusal {
	if refusal := c.head.excess(&c.cfg); refusal != nil {
		return refusal
	}
	switch {
	case err != nil:
		return refusalOf(err)
	case r.ProtoMajor != 1:
		return &Refusal{http.StatusHTTPVersionNotSupported, "this port speaks HTTP/1.1"}
	case r.Host == "" && r.ProtoAtLeast(1, 1):
		return &Refusal{http.StatusBadRequest, "the header Host is missing"}
	case !httpguts.ValidHostHeader(r.Host):
		return &Refusal{http.StatusBadRequest, "the header Host is malformed"}
	case len(r.Header["Expect"]) > 0 && !expectsContinue(r):
		return &Refusal{http.StatusExpectationFailed, "the header Expect must be 100-continue"}
	}
	for name := range r.Header { // the parser has checked the values, but takes spaces in names
		if !httpguts.ValidHeaderFieldName(name) {
			return &Refusal{http.StatusBadRequest, fmt.Sprintf("%.64q is no name of a header", name)}
		}
	}
	return nil
}

// refusalOf converts an error of the parser, which exports no types for them.
func refusalOf(err error) *Refusal {
	text := err.Error()
	status := http.StatusBadRequest
	if strings.HasPrefix(text, "unsupported transfer encoding") || strings.HasPrefix(text, "too many transfer encodings") {
		status = http.StatusNotImplemented
	}
	return &Refusal{status, fmt.Sprintf("%.200s", text)}
}

func expectsContinue(r *http.Request) bool {
	return httpguts.HeaderValuesContainsToken(r.Header["Expect"], "100-continue")
}
