package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/sys/strictjson"
	"github.com/ringraft/ringraft/internal/text/document"
)

// withDocument serves an action that takes a JSON document.
func withDocument[T any](serve func(c *call, doc T) (answer, *problem)) func(*call) (answer, *problem) {
	return func(c *call) (answer, *problem) {
		var doc T
		err := strictjson.DecodeWithin(c.body, &doc, c.hold)
		if wrong, ok := errors.AsType[*strictjson.FieldError](err); ok {
			return answer{}, invalid(cmp.Or(wrong.Field, "body"), "%s", wrong.Reason)
		} else if errors.Is(err, strictjson.ErrNoRoom) {
			return answer{}, c.errNoMemory()
		} else if err != nil {
			return answer{}, badRequest("body", "%v", err)
		}
		return serve(c, doc)
	}
}

func jsonAnswer(status int, v any) answer {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(err) // documents are made of strings, numbers and bytes
	}
	return answer{status: status, body: b.Bytes()}
}

// answerOf answers a call to the Go client with doc, unless the call has failed.
func answerOf(doc any, err error) (answer, *problem) {
	if err != nil {
		return answer{}, trouble(err)
	}
	return jsonAnswer(http.StatusOK, doc), nil
}

// noContent is answerOf without a document.
func noContent(err error) (answer, *problem) {
	if err != nil {
		return answer{}, trouble(err)
	}
	return answer{status: http.StatusNoContent}, nil
}

// valueOr returns a field of a document, or standard if the field is missing.
func valueOr[T any](field *T, standard T) T {
	if field == nil {
		return standard
	}
	return *field
}

// duration returns a time that a document has as text, or standard if it has none.
func duration(field string, text *string, standard time.Duration) (time.Duration, *problem) {
	if text == nil {
		return standard, nil
	}
	d, err := time.ParseDuration(*text)
	if err != nil || d < 0 {
		return 0, invalid(field, "is %.64q; it must be a time such as 30s or 1h30m", *text)
	}
	return d, nil
}

func bodyOf(v document.ValueField) ([]byte, *problem) {
	if !v.HasValue() {
		return nil, nil
	}
	body, err := v.ValueBytes()
	if err != nil {
		return nil, unfit(err)
	}
	return body, nil
}

func effectsOf(docs []document.Operation) ([]api.Op, *problem) {
	txn, err := document.Transaction{Then: docs}.Txn()
	if err != nil {
		return nil, failureOf("then", "effects", err)
	}
	return direct.Txn(txn).Then, nil
}
