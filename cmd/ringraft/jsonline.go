package main

import (
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/internal/dump"
	"github.com/ringraft/ringraft/internal/media"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// maxLine bounds a line of an import, in bytes: the largest key and value with every
// byte escaped as \u00XX, and the field names.
const maxLine = 6*op.MaxPayload + 1<<10

// pair is a line of an import or export:
// {"key"|"key_base64", "value"|"value_base64", "ttl": "30s", "media_type": "text/html"}.
type pair struct {
	key       string
	value     []byte
	ttl       time.Duration // 0: none
	mediaType string        // "": none is known
	part      *rdb.Part     // of a collection, instead of a value
}

type pairLine struct {
	document.KeyField
	document.ValueField
	TTL       string `json:"ttl,omitempty" form:"a time such as \"30s\" or \"1h30m\""` // as time.Duration writes it
	MediaType string `json:"media_type,omitempty"`
	dump.Line
}

// parsePair returns the pair in line. Its errors name the field.
func parsePair(line []byte) (pair, error) {
	var l pairLine
	if err := decodeFile(line, &l); err != nil {
		return pair{}, fmt.Errorf("no JSON object of the fields key, value, ttl and media_type: %w", err)
	}
	return l.pair()
}

func (l pairLine) pair() (pair, error) {
	p := pair{mediaType: l.MediaType}
	key, invalid := l.KeyBytes()
	switch {
	case invalid != nil:
		return p, invalid
	case len(key) == 0 || len(key) > op.MaxKey:
		return p, op.Invalid("key", "has %d bytes; it must have 1 to %d", len(key), op.MaxKey)
	}
	p.key = string(key)
	switch {
	case reflect.ValueOf(l.Line).IsZero():
		p.value, invalid = l.ValueBytes()
	case l.Value != nil || l.ValueBase64 != nil || l.MediaType != "":
		invalid = op.Invalid("value", "is for strings; they have neither type nor elements")
	default:
		p.part, invalid = l.Part()
	}
	if invalid != nil {
		return p, invalid
	}
	if l.MediaType != "" {
		if err := media.Check(l.MediaType); err != nil {
			return p, err
		}
	}
	if l.TTL == "" {
		return p, nil
	}
	var err error
	p.ttl, err = ttlOf("ttl", l.TTL)
	return p, err
}

// writePair writes p as a line that parsePair reads.
func writePair(w io.Writer, p pair) error {
	l := pairLine{KeyField: newKey(p.key), ValueField: *newValue(p.value), MediaType: p.mediaType}
	if p.part != nil {
		l.ValueField, l.Line = document.ValueField{}, dump.LineOf(p.part)
	}
	if p.ttl > 0 {
		l.TTL = p.ttl.String()
	}
	return writeJSON(w, l)
}
