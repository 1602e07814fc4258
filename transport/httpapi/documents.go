package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/ringraft/ringraft/internal/strictjson"
)

// document decodes the request's JSON body into v, a pointer.
func (c *call) document(v any) *problem {
	err := strictjson.Decode(c.body, v)
	var wrong *strictjson.FieldError
	switch {
	case errors.As(err, &wrong):
		return invalid(cmp.Or(wrong.Field, "body"), "%s", wrong.Reason)
	case err != nil:
		return badRequest("body", "%v", err)
	}
	return nil
}

// withDocument serves an action that takes a JSON document.
func withDocument[T any](serve func(c *call, doc T) (answer, *problem)) func(*call) (answer, *problem) {
	return func(c *call) (answer, *problem) {
		var doc T
		if p := c.document(&doc); p != nil {
			return answer{}, p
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

// valueOr returns a field of a document, or standard if the field is missing.
func valueOr[T any](field *T, standard T) T {
	if field == nil {
		return standard
	}
	return *field
}
