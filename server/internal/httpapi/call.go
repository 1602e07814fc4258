package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// A request's way through this front:
//
//	client.serve ─▶ route: resource and action ─▶ hosts, origins ─▶ prepare, takeBody ─▶ action.serve ─▶ answer

// call is one request to this front.
type call struct {
	server  *Server
	client  *client
	request *http.Request
	begun   time.Time // when its head was there

	contextOnce sync.Once
	ctx         context.Context // see the method context
	cancel      context.CancelFunc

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
	items        [2]op.Item    // memory for readHere
	encoded      int           // estimated size of the read values in JSON
}

// run serves the request, and answers it.
func (c *call) run() {
	ans, p := c.serve()
	c.body = nil
	c.holdAnswer(len(ans.body))
	c.answer(ans, p)
}

// count counts a request that was served. p is its error, or nil. It fails if the client is not to blame.
func (c *call) count(now time.Time, p *problem) {
	if c.action == nil {
		return
	}
	c.action.usage.Add(now.Sub(c.begun))
	if p != nil && p.status >= http.StatusInternalServerError {
		c.action.usage.Failed.Add(1)
	}
	if c.arrived.IsZero() || c.action.waits {
		return
	}
	c.sample()
	if took := now.Sub(c.arrived); c.server.cfg.Requests.Wants(took) {
		log, apply := c.seen.Spent()
		c.server.cfg.Requests.Add(reqlog.Request{
			Front: "http", Words: reqlog.Shorten(c.action.id, c.key), Client: c.client.from.Address, Took: took, Log: log, Apply: apply,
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

func (c *call) serve() (answer, *problem) {
	if c.request.Method == http.MethodOptions && c.request.RequestURI == "*" {
		return answer{status: http.StatusNoContent}, nil // OPTIONS for the whole server
	}
	if p := c.route(); p != nil {
		return answer{}, p
	}
	if p := c.admitHost(); p != nil {
		return answer{}, p
	}
	if p := c.server.origins.admit(c.client.wire, c.request); p != nil {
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
	if p := c.move(c.server.slots); p != nil {
		return answer{}, p
	}
	defer func() { <-c.place }()
	defer c.endContext()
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

// context ends with the connection, or with the time limit for the cluster's answer. It is made on first use, which most reads never have.
func (c *call) context() context.Context {
	c.contextOnce.Do(func() {
		c.ctx, c.cancel = context.WithDeadline(c.client.ctx, c.arrived.Add(c.timeLimit()))
		if c.reads.Level == op.Available {
			c.ctx, c.stale = caller.TrackStale(c.ctx)
		}
		c.client.wire.Watch()
	})
	return c.ctx
}

func (c *call) endContext() {
	if c.cancel != nil {
		c.cancel()
		c.client.wire.Unwatch()
	}
}

func (c *call) timeLimit() time.Duration {
	switch {
	case c.action.waits:
		return streamTime
	case c.action.large:
		return c.server.cfg.RequestTimeout + time.Duration(len(c.body)>>20)*mebibyteTime
	}
	return c.server.cfg.RequestTimeout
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
	if query != "" {
		c.query, err = url.ParseQuery(query)
	}
	if err != nil {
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
	return c.server.cfg.Cluster.Do(c.context(), o, c.reads.At(op.Linearizable))
}

func (c *call) limits() op.Limits { return c.server.cfg.Cluster.Map().Limits() }

func (c *call) hash() op.Hash { return c.server.cfg.Cluster.Map().Hash }
