package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/text/document"
)

// eventStream is the media type of Server-Sent Events.
const eventStream = "text/event-stream"

type eventsDocument struct {
	Events []eventDocument `json:"events"`
	Next   string          `json:"next"` // the cursor to go on from
}

type eventDocument struct {
	Event string `json:"event"`
	document.KeyField
	*document.ValueField
	Large   bool   `json:"large,omitempty"`
	Version uint64 `json:"version,omitempty"`
	TTL     int64  `json:"ttl_ms,omitempty"`
}

func newEvent(e api.Event) eventDocument {
	doc := eventDocument{Event: e.Why, KeyField: document.NewKey([]byte(e.Key)), Large: e.Large, Version: e.Value.Version, TTL: e.Value.TTL.Milliseconds()}
	if e.Value.Bytes != nil {
		doc.ValueField = new(document.NewValue(e.Value.Bytes))
	}
	return doc
}

// watch answers with the next changes, or with a stream of them.
func (c *call) watch() (answer, *problem) {
	key, from := c.query.Get("key"), cmp.Or(c.request.Header.Get("Last-Event-ID"), c.query.Get("from"))
	opts := []api.WatchOption{api.WatchMemory(func(bytes int) { c.client.account.Add(int64(bytes)) })}
	if !c.query.Has("key") {
		key = c.query.Get("prefix")
		opts = append(opts, api.WatchPrefix())
	}
	var wait time.Duration
	if c.query.Has("wait") {
		var err error
		if wait, err = time.ParseDuration(c.query.Get("wait")); err != nil || wait < 0 || wait > longestWait {
			return answer{}, badRequest("wait", "is %.64q; it must be a time up to %v", c.query.Get("wait"), longestWait)
		}
	}
	streamed := strings.Contains(c.request.Header.Get("Accept"), eventStream)
	if streamed {
		wait = 0 // the batch only checks the request, and finds where the stream begins
	}
	ctx, cancel, p := c.patient(wait)
	if p != nil {
		return answer{}, p
	}
	defer cancel()
	events, next, err := c.cluster().WatchBatch(ctx, key, defaultPage, wait, append(opts, api.WatchFrom(from))...)
	switch refused, ok := errors.AsType[*op.Error](err); {
	case ok && refused.Kind == op.KindInvalid: // all that it judges is in the query
		return answer{}, badRequest(refused.Field, "%s", refused.Message)
	case err != nil:
		return answer{}, c.impatient(err)
	case streamed:
		return c.stream(key, cmp.Or(from, next), opts)
	}
	doc := eventsDocument{Events: []eventDocument{}, Next: next}
	for _, e := range events {
		if !c.holdShown(e.Key, string(e.Value.Bytes)) {
			return answer{}, c.errNoMemory()
		}
		doc.Events = append(doc.Events, newEvent(e))
	}
	return c.readAnswer(doc)
}

// streamTime is how long a stream lasts. Clients then connect again, and go on from the last event.
const streamTime = 10 * time.Minute

const (
	// followCost is the memory with which a stream follows one group, in bytes.
	followCost = 16 << 10
	// streamBuffer is how many bytes of events a stream sends together. Most have a few more.
	streamBuffer = 16 << 10
)

// stream sends each change as an event. Events that come together are sent with one write. The last one of them has an id, the cursor
// behind it: with many groups, a cursor is much longer than an event. The stream also begins and ends with an id, so a client can
// continue it even if no event came.
func (c *call) stream(key, from string, opts []api.WatchOption) (answer, *problem) {
	if p := c.move(c.server.waiting); p != nil {
		return answer{}, p
	}
	ctx, end := context.WithCancel(c.context())
	defer end()
	defer context.AfterFunc(c.server.patience, end)()
	defer c.server.streams.enter(end)()
	c.client.enter(streaming)
	if !c.hold(streamBuffer + followCost*len(c.server.cfg.Cluster.Map().Groups)) {
		return answer{}, c.errNoMemory()
	}
	wire := c.client.wire
	wire.AddHeader("Content-Type", eventStream)
	wire.AddHeader("Cache-Control", "no-cache")
	wire.AddHeader("X-Content-Type-Options", "nosniff")
	wire.BeginStream(http.StatusOK, time.Now())
	send := wire.Send
	text := []byte("id: " + strings.Join(strings.Fields(from), "") + "\n: the changes follow\n\n") // a valid cursor may have line breaks
	more := send(text)
	text = reuse.Empty(text)
	for e, err := range c.cluster().Watch(ctx, key, append(opts, api.WatchFrom(from))...) {
		switch {
		case err == nil:
		case errors.Is(err, ctx.Err()): // changes of other keys have moved the cursor, and the last id may be gone
			send([]byte("id: " + e.Cursor() + "\n\n"))
		case ctx.Err() == nil:
			send([]byte("event: problem\ndata: " + string(trouble(err).body()) + "\n"))
		}
		if !more || err != nil || ctx.Err() != nil {
			break
		}
		last := !e.More() || len(text) >= streamBuffer
		if last {
			text = append(append(append(text, "id: "...), e.Cursor()...), '\n')
		}
		text = append(append(append(text, "data: "...), jsonAnswer(0, newEvent(e)).body...), '\n')
		if last {
			more, text = send(text), reuse.Empty(text)
		}
	}
	return answer{sent: true}, nil
}

// watchParameters are the parameters of a watch.
func watchParameters() []parameter {
	return []parameter{
		{"prefix", "of the keys to watch"}, {"key", "to watch alone, instead of a prefix"}, {"from", "the next of an earlier answer; default: now"},
		{"wait", "how long to wait for the first change, up to " + strconv.Itoa(int(longestWait/time.Second)) + "s"},
	}
}
