package httpapi

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"runtime"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
)

// firstRead is how many bytes of memory a body gets before its first byte arrives. The memory grows
// with the bytes that arrive. So it costs nothing to announce a long body.
const firstRead = 4 << 10

// maxRead is how many bytes of a body are read at once. After that other requests get their turn.
// Otherwise many large bodies would block the processor.
const maxRead = 64 << 10

// largeBodies is how many times MaxBody a transaction may have. By default, 64 MiB of values fit in base64.
const largeBodies = 4

// takeBody reads the request's body, if the action takes one. If the request names no media type,
// the action's own is assumed.
func (c *call) takeBody() *problem {
	if c.action.takes == "" {
		return nil
	}
	h := c.request.Header
	if coding := h.Get("Content-Encoding"); coding != "" && coding != "identity" {
		return &problem{status: http.StatusUnsupportedMediaType, kind: "media-type", field: "Content-Encoding", detail: fmt.Sprintf("is %.64q; send the body as it is", coding)}
	}
	if media := h.Get("Content-Type"); media != "" && c.action.takes != bytesType {
		if name, _, err := mime.ParseMediaType(media); err != nil || name != jsonType {
			return &problem{status: http.StatusUnsupportedMediaType, kind: "media-type", field: "Content-Type", detail: fmt.Sprintf("is %.64q; the body must be %s", media, jsonType)}
		}
	}
	c.client.enter(receiving)
	defer c.client.enter(serving)
	body, p := c.readBody()
	if p != nil {
		return p
	}
	c.body = body
	c.client.account.SetPurpose(c.action.purpose())
	copies := (bodyCopies - 1) * len(body)
	if c.isLongTransaction(len(body)) {
		c.client.account.SetPurpose(budget.Computing)
		copies = len(body)
	} else if copies > budget.Allowance {
		err := c.awaitCopies(copies)
		if err != nil {
			return c.bodyProblem(err)
		}
	}
	held := c.hold(copies)
	if !held {
		return c.errNoMemory()
	}
	return nil
}

// bodyCopies is how often a body is in memory, with its decoded form and the entry for the log.
const bodyCopies = 3

func (c *call) readBody() ([]byte, *problem) {
	limit, length := c.server.cfg.MaxBody, c.request.ContentLength
	if c.action.takes == bytesType {
		limit = min(limit, op.MaxValueLimit)
	} else if c.action.large {
		limit *= largeBodies
	}
	switch {
	case length > limit:
		return nil, tooLarge(limit)
	case length == 0:
		return nil, nil
	case length > stream.LongStep:
		return c.readLongBody(int(length))
	}
	size := firstRead
	if length > 0 && length < firstRead {
		size = int(length) + 1 // one more byte, to notice the end
	}
	b := make([]byte, 0, size)
	body := http.MaxBytesReader(nil, c.request.Body, limit)
	for {
		if len(b) == cap(b) {
			size = 2 * cap(b)
			if length > 0 {
				size = min(size, int(length)+1)
			}
			if !c.hold(size) {
				return nil, c.errNoMemory()
			}
			c.hold(-cap(b))
			b = append(make([]byte, 0, size), b...)
		}
		n, err := body.Read(b[len(b):min(cap(b), len(b)+maxRead)])
		b = b[:len(b)+n]
		if len(b) > maxRead {
			runtime.Gosched()
		}
		switch _, tooLong := errors.AsType[*http.MaxBytesError](err); {
		case errors.Is(err, io.EOF):
			return b, nil
		case tooLong:
			return nil, tooLarge(limit)
		case err != nil:
			return nil, c.bodyProblem(err)
		}
	}
}
