package http1

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// maxJoined is how many bytes of a body are copied behind their head, to save a system call. No buffer of more than twice that is kept.
const maxJoined = 4 << 10

// AddHeader adds a header to the next answer. Date, Connection and the headers that frame the body are added without that.
func (c *Conn) AddHeader(name, value string) {
	b := append(c.headers, name...)
	b = append(b, ": "...)
	start := len(b)
	b = append(b, value...)
	if strings.IndexByte(value, '\r') >= 0 || strings.IndexByte(value, '\n') >= 0 {
		blankLineBreaks(b[start:])
	}
	c.headers = append(b, "\r\n"...)
}

func blankLineBreaks(value []byte) {
	for i, char := range value {
		if char == '\r' || char == '\n' {
			value[i] = ' '
		}
	}
}

// Answer sends the answer to the present request. It omits the body where HTTP has none. now is the present time.
func (c *Conn) Answer(status int, body []byte, now time.Time) {
	c.beginHead(status, now)
	hasLength := status != http.StatusNoContent && status != http.StatusNotModified
	if hasLength {
		c.out = append(c.out, "Content-Length: "...)
		c.out = strconv.AppendInt(c.out, int64(len(body)), 10)
		c.out = append(c.out, "\r\n"...)
	}
	c.out = append(c.out, "\r\n"...)
	if c.headOnly || !hasLength {
		body = nil
	}
	c.flush(body)
}

// BeginStream begins an answer whose length is unknown. Its head leaves with the first Send.
func (c *Conn) BeginStream(status int, now time.Time) {
	c.beginHead(status, now)
	if c.chunks {
		c.out = append(c.out, "Transfer-Encoding: chunked\r\n"...)
	}
	c.out = append(c.out, "\r\n"...)
}

// Send sends a part of a stream, which must not be empty. It returns false if the client cannot get it.
func (c *Conn) Send(part []byte) (sent bool) {
	if !c.chunks {
		return c.flush(part)
	}
	c.out = strconv.AppendInt(c.out, int64(len(part)), 16)
	c.out = append(c.out, "\r\n"...)
	return c.flush(part, '\r', '\n')
}

// EndStream ends the answer that BeginStream has begun.
func (c *Conn) EndStream() {
	if c.chunks {
		c.out = append(c.out, "0\r\n\r\n"...)
	}
	c.flush(nil)
}

func (c *Conn) beginHead(status int, now time.Time) {
	c.body.finish()
	b := append(reuse.Empty(c.out), "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(status), 10)
	b = append(b, ' ')
	b = append(b, http.StatusText(status)...)
	b = append(b, "\r\n"...)
	b = append(b, c.headers...)
	b = append(b, c.date.line(now)...)
	if c.last {
		b = append(b, "Connection: close\r\n"...)
	}
	c.out = b
	c.headers = emptied(c.headers)
}

// flush sends the buffer, then body, and then tail. After a failure, it sends nothing any more.
func (c *Conn) flush(body []byte, tail ...byte) (sent bool) {
	if len(body) > maxJoined {
		c.write(c.out)
		c.write(body)
		c.out = reuse.Empty(c.out)
	} else {
		c.out = append(c.out, body...)
	}
	c.out = append(c.out, tail...)
	c.write(c.out)
	c.out = emptied(c.out)
	return !c.broken
}

func (c *Conn) write(p []byte) {
	if c.broken || len(p) == 0 {
		return
	}
	_, err := c.socket.Write(p)
	if err != nil {
		c.broken = true
		c.last = true
	}
}

func emptied(buffer []byte) []byte {
	if cap(buffer) > 2*maxJoined {
		return nil
	}
	return reuse.Empty(buffer)
}

// date has the header Date of one second.
type date struct {
	second int64
	text   []byte
}

func (d *date) line(now time.Time) []byte {
	if d.text == nil || now.Unix() != d.second {
		d.second = now.Unix()
		d.text = now.UTC().AppendFormat(append(reuse.Empty(d.text), "Date: "...), http.TimeFormat)
		d.text = append(d.text, "\r\n"...)
	}
	return d.text
}
