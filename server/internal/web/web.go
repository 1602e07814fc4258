// Package web is the dashboard of a cluster: a page in the browser that shows how the cluster is, and lets people look at keys and work. The
// page is in static, without a build step. It loads nothing from elsewhere.
//
// Invariants:
//
//   - Keys and work are read and changed with the rights of the request's user.
//   - A write needs a header that only the page itself can set.
//   - A read is no use of its key, and no hit or miss.
package web

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

//go:embed static
var static embed.FS

const (
	// beat is the time between two states that a page gets.
	beat = time.Second
	// askTime limits how long the cluster may take for an answer.
	askTime = 4 * time.Second
	// lifeTime is how long a page gets states before it must connect again.
	lifeTime = 10 * time.Minute
	// asksAtOnce is how many requests for keys, values and work are served at the same time. So their memory is limited.
	asksAtOnce = 4
	// maxValue is how many bytes the body of a write may have.
	maxValue = 1 << 20
)

// Config configures a [Dashboard]. All fields are required.
type Config struct {
	Cluster *caller.Caller
	// State returns what the page shows, as a document for JSON.
	State func(ctx context.Context) any
	// History returns the samples for the charts after a time in ms since the Unix epoch, as a list for JSON.
	History func(after int64) any
	// Events returns all events of the cluster, as a list for JSON. The state has only the last ones.
	Events func(ctx context.Context) (any, error)
}

// Dashboard serves the page and its data. The user of a request is in its context, see [access.With].
type Dashboard struct {
	cfg   Config
	mux   *http.ServeMux
	asks  chan struct{} // has an element for each request that asks the cluster
	scans int           // scansAtOnce, or fewer in tests

	mu    sync.Mutex // held while the cluster is asked, so many pages cost as much as one
	asked time.Time
	state []byte
}

// New returns a dashboard.
func New(cfg Config) *Dashboard {
	d := &Dashboard{cfg: cfg, mux: http.NewServeMux(), asks: make(chan struct{}, asksAtOnce), scans: scansAtOnce}
	d.mux.Handle("GET /", http.FileServerFS(files()))
	d.mux.HandleFunc("GET /live", d.live)
	d.mux.HandleFunc("GET /history", d.history)
	d.mux.HandleFunc("GET /events", d.ask(askTime, d.events))
	d.mux.HandleFunc("GET /keys", d.ask(askTime, keys))
	d.mux.HandleFunc("GET /keys/sorted", d.ask(scanTime+askTime, d.sortedKeys))
	d.mux.HandleFunc("GET /keys/largest", d.ask(scanTime+askTime, d.largestKeys))
	d.mux.HandleFunc("GET /value", d.askKey(readValue))
	d.mux.HandleFunc("PUT /value", d.changeKey(put))
	d.mux.HandleFunc("DELETE /value", d.changeKey(remove))
	d.mux.HandleFunc("POST /value", d.changeKey(create))
	d.mux.HandleFunc("PUT /ttl", d.changeKey(expire))
	d.mux.HandleFunc("GET /element", d.askKey(cell))
	d.mux.HandleFunc("GET /element/cells", d.askKey(moreCells))
	d.mux.HandleFunc("POST /element", d.changeKey(addElement))
	d.mux.HandleFunc("PUT /element", d.changeKey(putElement))
	d.mux.HandleFunc("DELETE /element", d.changeKey(removeElement))
	d.mux.HandleFunc("GET /work", d.ask(workTime, readWork))
	d.mux.HandleFunc("GET /job", d.ask(askTime, readJob))
	d.mux.HandleFunc("PUT /queue", d.act(pause))
	d.mux.HandleFunc("POST /jobs", d.act(retryJobs))
	d.mux.HandleFunc("DELETE /jobs", d.act(removeJob))
	d.mux.HandleFunc("POST /saga", d.act(retrySaga))
	return d
}

func files() fs.FS {
	inner, err := fs.Sub(static, "static")
	if err != nil {
		panic(err) // the directory is part of the program
	}
	return inner
}

// PublicPaths returns the paths of the page's own files, as patterns of [http.ServeMux]. They say nothing of the cluster, and a browser
// needs them to sign in.
func PublicPaths() []string {
	entries, err := fs.ReadDir(files(), ".")
	if err != nil {
		panic(err) // as in files
	}
	paths := []string{"/{$}"}
	for _, e := range entries {
		path := "/" + e.Name()
		if e.IsDir() {
			path += "/"
		}
		paths = append(paths, path)
	}
	return paths
}

func (d *Dashboard) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	h := out.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache")
	d.mux.ServeHTTP(out, r)
}

// live sends the state again and again, as Server-Sent Events.
func (d *Dashboard) live(out http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(out)
	out.Header().Set("Content-Type", "text/event-stream")
	ctx, cancel := context.WithTimeout(r.Context(), lifeTime)
	defer cancel()
	for ctx.Err() == nil {
		_ = control.SetWriteDeadline(time.Now().Add(askTime + beat)) // an error shows at the write
		if _, err := fmt.Fprintf(out, "data: %s\n\n", d.newest(ctx)); err != nil || control.Flush() != nil {
			return
		}
		tasks.Pause(ctx, beat)
	}
}

// newest returns the state, at most half a beat old.
func (d *Dashboard) newest(ctx context.Context) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.asked) > beat/2 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTime)
		defer cancel()
		state, err := json.Marshal(d.cfg.State(ctx))
		if err != nil {
			panic(err) // numbers and strings can always be encoded
		}
		d.state, d.asked = state, time.Now()
	}
	return d.state
}

// writes serves only requests from the page itself: no other site can set this header.
func writes(serve http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Ringraft-Dashboard") == "" {
			http.Error(out, "the header Ringraft-Dashboard is missing", http.StatusForbidden)
			return
		}
		serve(out, r)
	}
}

// ask returns a handler that calls do with a client that has the rights of the request's user, and answers with the document
// or the error. If too many requests use the cluster already, it waits.
func (d *Dashboard) ask(limit time.Duration, do func(context.Context, *client.Client, *http.Request) (any, error)) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(caller.WithoutTouch(r.Context()), limit)
		defer cancel()
		select {
		case d.asks <- struct{}{}:
		case <-ctx.Done():
			http.Error(out, "too many concurrent requests; try again", http.StatusServiceUnavailable)
			return
		}
		doc, err := func() (any, error) {
			defer func() { <-d.asks }() // others need not wait until the answer is read
			return do(ctx, direct.Within(d.cfg.Cluster, new(caller.Seen), access.In(ctx)), r)
		}()
		answer(out, doc, err)
	}
}

func answer(out http.ResponseWriter, doc any, err error) {
	out.Header().Set("Cache-Control", "no-store") // values must not outlast a sign-out
	if err != nil {
		out.Header().Set("Ringraft-Cause", causeOf(err))
		http.Error(out, messageOf(err), statusOf(err))
		return
	}
	out.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(out).Encode(doc) // if it fails, the client is gone
}

// history answers with the samples of the load after a time.
func (d *Dashboard) history(out http.ResponseWriter, r *http.Request) {
	after, err := number(r, "after", int64(math.MaxInt64))
	answer(out, d.cfg.History(after), err)
}

func (d *Dashboard) events(ctx context.Context, _ *client.Client, _ *http.Request) (any, error) {
	return d.cfg.Events(ctx)
}

// causeOf names the refusals to which the page has an answer. It returns "" for others.
func causeOf(err error) string {
	switch {
	case errors.Is(err, errChanged):
		return "changed"
	case errors.Is(err, errExists):
		return "exists"
	}
	return ""
}

// messageOf leaves out the place in a transaction, since the user has written none.
func messageOf(err error) string {
	if e, ok := errors.AsType[*op.Error](err); ok && strings.HasPrefix(e.Field, "then[") {
		return e.Message
	}
	return err.Error()
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, op.ErrNotFound):
		return http.StatusNotFound
	case errors.Is(err, op.ErrForbidden):
		return http.StatusForbidden
	case errors.Is(err, client.ErrConditionNotMet), errors.Is(err, op.ErrConflict), errors.Is(err, client.ErrBusy), errors.Is(err, errChanged), errors.Is(err, errExists):
		return http.StatusConflict
	case errors.Is(err, op.ErrUnavailable):
		return http.StatusServiceUnavailable
	case errors.Is(err, op.ErrUnknownOutcome):
		return http.StatusGatewayTimeout
	}
	return http.StatusBadRequest
}
