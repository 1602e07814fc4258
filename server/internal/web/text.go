package web

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/op"
)

// This file cuts values into parts that a page can show, and puts edited parts back.

// shownBytes is the size of a page of a long value.
const shownBytes = 64 << 10

// text is a key or a value for the page. Bytes that are no text come as base64.
type text struct {
	Text  string `json:"text,omitempty"`
	Bytes []byte `json:"bytes,omitempty"`
}

// textOf copies b, so a long value is freed before a part of it is sent.
func textOf(b []byte) text {
	if utf8.Valid(b) {
		return text{Text: string(b)}
	}
	return text{Bytes: bytes.Clone(b)}
}

// excerpt is a part of a value.
type excerpt struct {
	text
	Size int `json:"size"` // of the whole, in bytes
}

// excerptOf returns at most limit bytes from offset on. It does not end within a character of a text.
func excerptOf(value []byte, offset, limit int) excerpt {
	rest := value[min(offset, len(value)):]
	if len(rest) <= limit {
		return excerpt{textOf(rest), len(value)}
	}
	for end := limit; end > limit-utf8.UTFMax; end-- {
		if utf8.Valid(rest[:end]) {
			return excerpt{textOf(rest[:end]), len(value)}
		}
	}
	return excerpt{textOf(rest[:limit]), len(value)}
}

// splice returns value with part in the place that the parameters offset and length give.
func splice(r *http.Request, value, part []byte) ([]byte, error) {
	offset, err := number(r, "offset", len(value))
	if err != nil {
		return nil, err
	}
	length, err := number(r, "length", len(value)-offset)
	return slices.Concat(value[:offset], part, value[offset+length:]), err
}

// number reads a parameter between 0 and most. A missing one is 0.
func number[N int | int64](r *http.Request, name string, most N) (N, error) {
	given := r.FormValue(name)
	if given == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(given, 10, 64)
	if err != nil || n < 0 || n > int64(most) {
		return 0, op.Invalid(name, "is %.32q; it must be a number between 0 and %d", given, most)
	}
	return N(n), nil
}
