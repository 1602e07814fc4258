package httpapi

import (
	"cmp"
	"net/http"
	"strconv"
	"time"
)

// answer is the answer to a request. Its body is a JSON document, or bytes, or empty.
type answer struct {
	status  int
	version uint64        // version of the record for the ETag, or 0
	ttl     time.Duration // time to live of the record, or 0
	varies  bool          // the body depends on the Accept header
	media   string        // of body; "" is JSON
	body    []byte
	allow   string // the allowed methods
	sent    bool   // the action has written it already
}

// answer sends the answer, or p unless that is nil.
func (c *call) answer(a answer, p *problem) {
	now := c.client.enter(answering)
	c.count(now, p)
	wire := c.client.wire
	if a.sent {
		wire.EndStream()
		return
	}
	if c.client.isEnding() {
		wire.EndAfterAnswer()
	}
	c.addCommonHeaders()
	if p != nil {
		c.addProblemHeaders(p)
		wire.Answer(p.status, p.body(), now)
		return
	}
	c.addAnswerHeaders(&a)
	wire.Answer(a.status, a.body, now)
}

func (c *call) addCommonHeaders() {
	wire := c.client.wire
	wire.AddHeader("X-Content-Type-Options", "nosniff")
	wire.AddHeader("Content-Security-Policy", "sandbox") // a stored page must not act as the origin of the API
	if !c.seen.Empty() {
		wire.AddHeader(sessionHeader, c.seen.Token(c.server.cfg.Cluster.Cluster()))
	}
	if c.stale != nil && c.stale() {
		wire.AddHeader(staleHeader, "true")
	}
	if c.once != nil && c.once.replayed {
		wire.AddHeader(replayedHeader, "true")
	}
}

func (c *call) addAnswerHeaders(a *answer) {
	wire := c.client.wire
	if a.version != 0 {
		wire.AddHeader("Etag", etagOf(a.version))
		wire.AddHeader("Cache-Control", "no-cache") // browsers may store it, but must ask each time
	}
	if a.ttl != 0 {
		wire.AddHeader("Ringraft-Ttl", a.ttl.String())
	}
	if a.varies {
		wire.AddHeader("Vary", "Accept")
	}
	if a.allow != "" {
		wire.AddHeader("Allow", a.allow)
	}
	if a.status != http.StatusNoContent && a.status != http.StatusNotModified {
		wire.AddHeader("Content-Type", cmp.Or(a.media, jsonType))
	}
}

func (c *call) addProblemHeaders(p *problem) {
	wire := c.client.wire
	if p.later || p.retry > 0 {
		wire.AddHeader("Retry-After", strconv.Itoa(max(1, int((p.retry+time.Second-1)/time.Second))))
	}
	if p.allow != "" {
		wire.AddHeader("Allow", p.allow)
	}
	if p.status == http.StatusUnauthorized {
		wire.AddHeader("Www-Authenticate", `Basic realm="ringraft", charset="UTF-8"`)
	}
	if p.etag != "" {
		wire.AddHeader("Etag", p.etag)
	}
	wire.AddHeader("Content-Type", problemType)
}
