// Package recordfile reads and writes the text formats of import and export. It writes JSON lines, and reads those and CSV.
//
// Invariants:
//   - The exports of every release stay readable.
//   - Keys and values come back byte for byte.
//   - A line has at most [MaxLine] bytes. An invalid record is an error of its [Entry], and reading continues.
package recordfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"time"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/internal/dump"
	"github.com/ringraft/ringraft/internal/media"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/strictjson"
	"github.com/ringraft/ringraft/internal/textfile"
	"github.com/ringraft/ringraft/op"
)

// MaxLine bounds a line of an import, in bytes: the largest key and value with every
// byte escaped as \u00XX, and the field names.
const MaxLine = 6*op.MaxPayload + 1<<10

// Record is a line of an import or export:
// {"key"|"key_base64", "value"|"value_base64", "ttl": "30s", "media_type": "text/html"}.
type Record struct {
	Key       string
	Value     []byte
	TTL       time.Duration // 0: none
	MediaType string        // "": none is known
	Part      *rdb.Part     // of a collection, instead of a value
}

type recordLine struct {
	document.KeyField
	document.ValueField
	TTL       string `json:"ttl,omitempty" form:"a time such as \"30s\" or \"1h30m\""` // as time.Duration writes it
	MediaType string `json:"media_type,omitempty"`
	dump.Line
}

// parse returns the record in line. Its errors name the field.
func parse(line []byte) (Record, error) {
	var l recordLine
	if err := DecodeJSON(line, &l); err != nil {
		return Record{}, fmt.Errorf("expected a JSON object with the fields key, value, ttl and media_type: %w", err)
	}
	return l.record()
}

func (l recordLine) record() (Record, error) {
	p := Record{MediaType: l.MediaType}
	key, invalid := l.KeyBytes()
	switch {
	case invalid != nil:
		return p, invalid
	case len(key) == 0 || len(key) > op.MaxKey:
		return p, op.Invalid("key", "has %d bytes; it must have 1 to %d", len(key), op.MaxKey)
	}
	p.Key = string(key)
	switch {
	case reflect.ValueOf(l.Line).IsZero():
		p.Value, invalid = l.ValueBytes()
	case l.Value != nil || l.ValueBase64 != nil || l.MediaType != "":
		invalid = op.Invalid("value", "is for strings; they have neither type nor elements")
	default:
		p.Part, invalid = l.Part()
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
	p.TTL, err = ParseTTL("ttl", l.TTL)
	return p, err
}

// Write writes p as a line that parse reads.
func Write(w io.Writer, p Record) error {
	l := recordLine{KeyField: document.NewKey([]byte(p.Key)), ValueField: document.NewValue(p.Value), MediaType: p.MediaType}
	if p.Part != nil {
		l.ValueField, l.Line = document.ValueField{}, dump.LineOf(p.Part)
	}
	if p.TTL > 0 {
		l.TTL = p.TTL.String()
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(l)
}

// ParseTTL parses a time to live. name is the flag or argument, for the error.
func ParseTTL(name, text string) (time.Duration, error) {
	ttl, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%s is %q; it must be a time between 1ms and %v, such as 30s or 1h30m", name, text, document.LongestTTL)
	case ttl < time.Millisecond || ttl > document.LongestTTL:
		return 0, fmt.Errorf("%s is %v; it must be between 1ms and %v", name, ttl, document.LongestTTL)
	case ttl%time.Millisecond != 0:
		return 0, fmt.Errorf("%s is %v; it must be a whole number of milliseconds", name, ttl)
	}
	return ttl, nil
}

// DecodeJSON reads a JSON document of a user's file. Its error says what to do about the usual mistakes.
func DecodeJSON(text []byte, v any) error {
	err := strictjson.DecodeFile(text, v)
	switch {
	case err == nil:
		return nil
	case !utf8.Valid(text):
		return fmt.Errorf("%w; %s", err, textfile.EncodingAdvice)
	case bytes.Contains(text, []byte(`"System.`)), bytes.Contains(text, []byte(`"@{`)):
		return fmt.Errorf("%w; PowerShell turns deep objects into strings, unless ConvertTo-Json gets -Depth 10", err)
	}
	return err
}
