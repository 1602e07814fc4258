package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// A request's way through this front:
//
//	ServeHTTP ─▶ route: resource and action ─▶ hosts, origins ─▶ prepare, takeBody ─▶ action.serve ─▶ write

// call is one request to this front.
type call struct {
	server  *Server
	client  *client
	request *http.Request
	out     http.ResponseWriter
	ctx     context.Context // ends with the time limit for the cluster's answer

	resource *resource
	action   *action
	key      []byte
	query    url.Values

	reads        caller.Options // at the request's level
	stale        func() bool    // whether a read has fallen back; nil unless the level is available
	precondition precondition
	seen         caller.Seen
	once         *idempotency  // nil without an idempotency key
	fence        *caller.Fence // nil unless the request names a lock
	body         []byte        // set after it was read
	place        chan struct{} // the channel in which it has a place
	arrived      time.Time     // when all of the request was there
	size         int           // bytes of memory that count for the client
	shortage     error         // why hold has failed last; nil if the account has ended instead
	encoded      int           // estimated size of the read values in JSON
}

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

func (s *Server) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	c := &call{server: s, client: r.Context().Value(clientKey{}).(*client), request: r, out: out}
	c.hold(headCost * c.client.beginServing())
	begun := time.Now()
	ans, p := c.serve()
	c.count(time.Since(begun), p)
	c.body = nil
	c.holdAnswer(len(ans.body))
	c.client.enter(answering)
	h := out.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "sandbox") // a stored page must not act as the origin of the API
	if c.mustClose() {
		h.Set("Connection", "close")
	}
	if !c.seen.Empty() {
		h.Set(sessionHeader, c.seen.Token(c.server.cfg.Cluster.Cluster()))
	}
	if c.stale != nil && c.stale() {
		h.Set(staleHeader, "true")
	}
	if c.once != nil && c.once.replayed {
		h.Set(replayedHeader, "true")
	}
	if p != nil {
		c.writeProblem(p)
		return
	}
	if !ans.sent {
		c.write(ans)
	}
}

// count counts a request that was served. p is its error, or nil. It fails if the client is not to blame.
func (c *call) count(took time.Duration, p *problem) {
	if c.action == nil {
		return
	}
	c.action.usage.Add(took)
	if p != nil && p.status >= http.StatusInternalServerError {
		c.action.usage.Failed.Add(1)
	}
	if c.arrived.IsZero() || c.action.waits {
		return
	}
	c.sample()
	if took := time.Since(c.arrived); c.server.cfg.Requests.Wants(took) {
		log, apply := c.seen.Spent()
		c.server.cfg.Requests.Add(reqlog.Request{
			Front: "http", Words: reqlog.Shorten(c.action.id, c.key), Client: c.request.RemoteAddr, Took: took, Log: log, Apply: apply,
			Keys: reqlog.FirstKeys(c.key),
		})
	}
}

// sample counts one of many requests, for those who look for hot keys.
func (c *call) sample() {
	s := &c.client.samples.Writes
	if c.request.Method == http.MethodGet || c.request.Method == http.MethodHead {
		s = &c.client.samples.Reads
	}
	if len(c.key) > 0 && s.Passed(1) {
		s.Count(c.key, 1)
	}
}

// mustClose reports whether to close the connection after this answer. HTTP/1.0 has no
// Transfer-Encoding. If such a request has one, it may also have a Content-Length, which net/http
// does not show. A proxy may have used that length. Then the rest of the body would look like a
// request that the proxy never saw (RFC 9112, 6.1 and 11.2).
func (c *call) mustClose() bool {
	return len(c.request.TransferEncoding) > 0 || !c.request.ProtoAtLeast(1, 1) || c.client.account.Ended()
}

func (c *call) serve() (answer, *problem) {
	if c.request.Method == http.MethodOptions && c.request.RequestURI == "*" {
		return answer{status: http.StatusNoContent}, nil // OPTIONS for the whole server
	}
	if p := c.route(); p != nil {
		return answer{}, p
	}
	if p := c.server.hosts.admit(c.request); p != nil {
		return answer{}, p
	}
	if p := c.server.origins.admit(c.out.Header(), c.request); p != nil {
		return answer{}, p
	}
	if c.action == nil {
		return answer{status: http.StatusNoContent, allow: c.resource.allow()}, nil
	}
	if p := c.checkQuery(); p != nil {
		return answer{}, p
	}
	if c.action.alone {
		return c.action.serve(c)
	}
	if c.server.cfg.Cluster.Cluster() == "" {
		return answer{}, notReady(c.server.cfg.Ready())
	}
	if p := c.prepare(); p != nil {
		return answer{}, p
	}
	if p := c.takeBody(); p != nil {
		return answer{}, p
	}
	c.arrived = time.Now()
	return c.serveInCluster()
}

// mebibyteTime is how much longer a large transaction may take for each MiB of its body.
const mebibyteTime = time.Second

// serveInCluster serves a complete request, unless too many are being served.
func (c *call) serveInCluster() (answer, *problem) {
	limit := c.server.cfg.RequestTimeout
	switch {
	case c.action.waits:
		limit = streamTime
	case c.action.large:
		limit += time.Duration(len(c.body)>>20) * mebibyteTime
	}
	if limit != c.server.cfg.RequestTimeout {
		// The server's own deadline would come too early. An error shows at the next write.
		_ = http.NewResponseController(c.out).SetWriteDeadline(time.Now().Add(limit + c.server.cfg.WriteTimeout))
	}
	if p := c.move(c.server.slots); p != nil {
		return answer{}, p
	}
	defer func() { <-c.place }()
	var cancel context.CancelFunc
	c.ctx, cancel = context.WithTimeout(origin.With(c.request.Context(), c.client.origin), limit)
	if c.reads.Level == op.Available {
		c.ctx, c.stale = caller.TrackStale(c.ctx)
	}
	defer cancel()
	p := c.readFence()
	if p != nil {
		return answer{}, p
	}
	if c.once, p = c.newIdempotency(); p != nil {
		return answer{}, p
	}
	if c.once != nil {
		return c.serveOnce()
	}
	return c.action.serve(c)
}

// move takes a place for the request, and leaves the one that it had.
func (c *call) move(places chan struct{}) *problem {
	select {
	case places <- struct{}{}:
	default:
		return tooBusy(fmt.Sprintf("there are too many requests at once: the limit is %d; try again", cap(places)))
	}
	if c.place != nil {
		<-c.place
	}
	c.place = places
	return nil
}

// route finds the resource, and the action for the method. OPTIONS has no action.
func (c *call) route() *problem {
	path, query, ok := splitTarget(c.request.RequestURI)
	if !ok {
		return badRequest("path", "does not start with a slash")
	}
	decoded, err := url.PathUnescape(path)
	if err != nil {
		return badRequest("path", "%v", err)
	}
	if c.query, err = url.ParseQuery(query); err != nil {
		return badRequest("query", "%v", err)
	}
	r, key := find(c.server.resources, decoded)
	if r == nil {
		return &problem{status: http.StatusNotFound, kind: "no-resource", field: "path", detail: "what starts with /-/ is the server's own, and there is nothing of that name; a key that does is at /-/kv/"}
	}
	c.resource, c.key = r, []byte(key)
	if c.action = r.action(c.request.Method); c.action == nil && c.request.Method != http.MethodOptions {
		return &problem{status: http.StatusMethodNotAllowed, kind: "method", detail: "the method is not allowed here", allow: r.allow()}
	}
	return nil
}

// splitTarget splits the target of a request into the path, without the first slash, and the query.
// It changes nothing in them. Proxies may send a scheme and a host.
func splitTarget(target string) (path, query string, ok bool) {
	if _, rest, absolute := strings.Cut(target, "://"); absolute && target[0] != '/' {
		target = rest[strings.IndexAny(rest+"/", "/?"):]
	}
	target, query, _ = strings.Cut(target, "?")
	path, ok = strings.CutPrefix(target, "/")
	return path, query, ok
}

func (c *call) checkQuery() *problem {
	for name, values := range c.query {
		switch {
		case !slices.ContainsFunc(c.action.query, func(q parameter) bool { return q.name == name }):
			return badRequest(name, "is not a parameter of this request")
		case len(values) > 1:
			return badRequest(name, "is given twice")
		}
	}
	return nil
}

// prepare reads the headers and parameters that all requests to the cluster have.
func (c *call) prepare() (p *problem) {
	if c.reads.User, p = c.user(); p != nil {
		return p
	}
	switch err := op.CheckClientKey(c.key); {
	case !c.resource.keyed():
	case len(c.key) == 0:
		return badRequest("key", "is empty; a key has 1 to %d bytes", op.MaxLongKey)
	case c.limits().CheckKey(c.key) != nil:
		return &problem{status: http.StatusRequestURITooLong, kind: "too-large", field: "key", detail: c.limits().CheckKey(c.key).Message}
	case err != nil:
		return badRequest(err.Field, "%s", err.Message)
	}
	c.reads.Seen = &c.seen
	if p = c.readLevel(); p != nil {
		return p
	}
	if p = c.adoptToken(); p != nil {
		return p
	}
	c.precondition, p = newPrecondition(c.request.Header)
	if c.precondition.given() && !c.action.takesHeader("If-Match") {
		return cmp.Or(p, c.unusable("If-Match"), c.unusable("If-None-Match"))
	}
	return p
}

// do executes an operation, and notes which state its answer shows.
func (c *call) do(o op.Op) op.Result {
	return c.server.cfg.Cluster.Do(c.ctx, o, c.reads.At(op.Linearizable))
}

func (c *call) write(a answer) {
	h := c.out.Header()
	if a.version != 0 {
		h.Set("ETag", etagOf(a.version))
		h.Set("Cache-Control", "no-cache") // browsers may store it, but must ask each time
	}
	if a.ttl != 0 {
		h.Set("Ringraft-Ttl", a.ttl.String())
	}
	if a.varies {
		h.Add("Vary", "Accept")
	}
	if a.allow != "" {
		h.Set("Allow", a.allow)
	}
	if a.status == http.StatusNoContent || a.status == http.StatusNotModified {
		c.out.WriteHeader(a.status)
		return
	}
	c.writeBody(a.status, cmp.Or(a.media, jsonType), a.body)
}

func (c *call) writeProblem(p *problem) {
	h := c.out.Header()
	if p.later || p.retry > 0 {
		h.Set("Retry-After", strconv.Itoa(max(1, int((p.retry+time.Second-1)/time.Second))))
	}
	if p.allow != "" {
		h.Set("Allow", p.allow)
	}
	if p.status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Basic realm="ringraft", charset="UTF-8"`)
	}
	if p.etag != "" {
		h.Set("ETag", p.etag)
	}
	c.writeBody(p.status, problemType, p.body())
}

// writeBody writes an answer. For HEAD, net/http omits the body.
func (c *call) writeBody(status int, media string, body []byte) {
	h := c.out.Header()
	h.Set("Content-Type", media)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	c.out.WriteHeader(status)
	_, _ = c.out.Write(body) // if it fails, the client is gone
}

func (c *call) limits() op.Limits { return c.server.cfg.Cluster.Map().Limits() }

func (c *call) hash() op.Hash { return c.server.cfg.Cluster.Map().Hash }
