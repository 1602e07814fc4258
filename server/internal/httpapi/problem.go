package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/net/http1"
	"github.com/ringraft/ringraft/internal/op"
)

// problemType is the media type of all errors (RFC 9457).
const problemType = "application/problem+json"

// problem is the error of a request. Its kind is a word that programs can test.
type problem struct {
	status int
	kind   string
	field  string // the wrong field, if there is one
	detail string // text for people

	allow string        // for status 405: the allowed methods
	etag  string        // 412: of what stands there, "" if nothing does
	later bool          // the client may try again after a second
	retry time.Duration // or after this time
}

// body returns the problem in the format of RFC 9457. Text from the client is only in JSON strings.
func (p *problem) body() []byte {
	b, err := json.Marshal(struct {
		Type   string `json:"type"`
		Title  string `json:"title"`
		Status int    `json:"status"`
		Detail string `json:"detail,omitempty"`
		Field  string `json:"field,omitempty"`
	}{"urn:ringraft:problem:" + p.kind, http.StatusText(p.status), p.status, p.detail, p.field})
	if err != nil {
		panic(err) // strings and numbers can always be encoded
	}
	return append(b, '\n')
}

// failures maps the kinds of op's errors to statuses of HTTP. No other place does this.
var failures = map[op.Kind]problem{
	op.KindInvalid:      {status: http.StatusUnprocessableEntity, kind: "invalid"},
	op.KindOutOfMemory:  {status: http.StatusInsufficientStorage, kind: "out-of-memory"},
	op.KindWrongNode:    {status: http.StatusServiceUnavailable, kind: "unavailable", later: true},
	op.KindUnavailable:  {status: http.StatusServiceUnavailable, kind: "unavailable", later: true},
	op.KindUnknown:      {status: http.StatusGatewayTimeout, kind: "unknown-outcome"},
	op.KindConflict:     {status: http.StatusConflict, kind: "conflict"},
	op.KindSessionEnded: {status: http.StatusServiceUnavailable, kind: "unavailable", later: true},
	op.KindLocked:       {status: http.StatusServiceUnavailable, kind: "unavailable", later: true},
	op.KindFenced:       {status: http.StatusConflict, kind: "fenced"},
	op.KindForbidden:    {status: http.StatusForbidden, kind: "forbidden"},
	op.KindQueueFull:    {status: http.StatusTooManyRequests, kind: "queue-full", later: true},
}

func failure(err *op.Error) *problem {
	p, known := failures[err.Kind]
	if !known {
		p = problem{status: http.StatusInternalServerError, kind: "internal"}
	}
	p.field, p.detail = err.Field, err.Error()
	// For a value, and for all keys and values together, only the size is checked.
	part := err.Field[strings.LastIndexByte(err.Field, '.')+1:]
	switch {
	case err.Kind != op.KindInvalid:
	case part == "value" || part == "txn":
		p.status, p.kind = http.StatusRequestEntityTooLarge, "too-large"
	case part == "bound": // from a session token of another log, for example from before a restore
		p.status, p.kind, p.field = http.StatusBadRequest, "malformed", sessionHeader
	}
	return &p
}

// trouble is the problem of a call to the Go client.
func trouble(err error) *problem {
	if busy, ok := errors.AsType[*api.BusyError](err); ok {
		return &problem{status: http.StatusConflict, kind: "busy", detail: busy.Error()}
	}
	switch refused, ok := errors.AsType[*op.Error](err); {
	case errors.Is(err, api.ErrOtherRequest):
		return &problem{status: http.StatusUnprocessableEntity, kind: "key-reused", field: "request", detail: "the name belongs to another request"}
	case errors.Is(err, api.ErrGone):
		return &problem{status: http.StatusGone, kind: "gone", field: "from", detail: "the cluster no longer has the events after this cursor; read the keys again, and watch from now on"}
	case ok:
		return failure(refused)
	}
	return failure(op.Unavailable("%v", err))
}

// failureOf converts an error of package op. The field theirs is called ours in the document.
func failureOf(theirs, ours string, err *op.Error) *problem {
	if rest, ok := strings.CutPrefix(err.Field, theirs); ok {
		err.Field = ours + rest
	}
	return failure(err)
}

// problemOf converts the refusal of a request that could not be read.
func problemOf(r *http1.Refusal) *problem {
	p := &problem{status: r.Status, kind: "malformed", detail: r.Reason}
	if r.Status == http.StatusRequestHeaderFieldsTooLarge {
		p.kind = "too-large"
	}
	return p
}

// badRequest is a request that cannot be read, apart from what its body says.
func badRequest(field, format string, args ...any) *problem {
	return &problem{status: http.StatusBadRequest, kind: "malformed", field: field, detail: fmt.Sprintf(format, args...)}
}

func invalid(field, format string, args ...any) *problem {
	return unfit(op.Invalid(field, format, args...))
}

// unfit is a document that can be read, but not carried out.
func unfit(err *op.Error) *problem {
	return &problem{status: http.StatusUnprocessableEntity, kind: "invalid", field: err.Field, detail: err.Error()}
}

func tooBusy(why string) *problem {
	return &problem{status: http.StatusTooManyRequests, kind: "busy", later: true, detail: why}
}

func tooLarge(limit int64) *problem {
	return &problem{status: http.StatusRequestEntityTooLarge, kind: "too-large", detail: fmt.Sprintf("the body has more than %d bytes, the limit", limit)}
}

func unmet(found bool, version uint64) *problem {
	p := &problem{status: http.StatusPreconditionFailed, kind: "precondition", detail: "the precondition does not hold; there is no such key"}
	if found {
		p.etag = etagOf(version)
		p.detail = "the precondition does not hold; the key's ETag is " + p.etag
	}
	return p
}

func notFound(key string) *problem {
	return &problem{status: http.StatusNotFound, kind: "not-found", field: "key", detail: fmt.Sprintf("there is no key %.64q", key)}
}
