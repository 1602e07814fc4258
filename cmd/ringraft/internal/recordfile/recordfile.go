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

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/media"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/strictjson"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/server/transfer"
)

// MaxLine bounds a line of an import, in bytes: the largest key and value with every byte escaped as \u00XX, and the field names. A
// collection with longer elements has them in base64.
const MaxLine = 6*op.MaxPayload + 1<<10

// linePiece is how many bytes a line has of a string that is longer than op.MaxValueLimit.
const linePiece = 4 << 20

// lastDeadline is the last ms of the year 9999. RFC 3339 has no later one.
const lastDeadline = 253_402_300_799_999

// Record is a line of an import or export:
// {"key"|"key_base64", "value"|"value_base64", "ttl": "30s", "expires": "2030-01-02T15:04:05Z", "media_type": "text/html"}.
type Record struct {
	Key       string
	Value     []byte
	TTL       time.Duration // 0: none
	Deadline  int64         // ms since the Unix epoch, or 0. It replaces TTL
	MediaType string        // "": none is known
	Part      *rdb.Part     // of a collection or a long string, instead of a value
}

type recordLine struct {
	document.KeyField
	document.ValueField
	TTL       string `json:"ttl,omitempty" form:"a time such as \"30s\" or \"1h30m\""` // as time.Duration writes it
	Expires   string `json:"expires,omitempty" form:"a time such as \"2030-01-02T15:04:05Z\""`
	MediaType string `json:"media_type,omitempty"`
	Line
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
	const longestKey = op.MaxLongKey + database.LongestPrefix
	p := Record{MediaType: l.MediaType}
	key, invalid := l.KeyBytes()
	switch {
	case invalid != nil:
		return p, invalid
	case len(key) == 0 || len(key) > longestKey:
		return p, op.Invalid("key", "has %d bytes; it must have 1 to %d", len(key), op.MaxLongKey)
	}
	p.Key = string(key)
	switch {
	case reflect.ValueOf(l.Line).IsZero():
		p.Value, invalid = l.ValueBytes()
	case l.isPieceOfString():
		p.Part = &rdb.Part{Type: rdb.String, From: int(l.From), More: l.More}
		p.Part.Value, invalid = l.ValueBytes()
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
	var err error
	if l.TTL != "" {
		p.TTL, err = ParseTTL("ttl", l.TTL)
	}
	if l.Expires != "" && err == nil {
		p.Deadline, err = parseDeadline(l.Expires)
	}
	return p, err
}

func parseDeadline(text string) (int64, error) {
	deadline, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return 0, fmt.Errorf("expires is %.64q; it must be a time with its zone, such as 2030-01-02T15:04:05Z", text)
	}
	return max(deadline.UnixMilli(), 1), nil
}

func (l recordLine) isPieceOfString() bool {
	return l.Type == "" && l.Elements == nil && l.Binary == nil && l.Stream == nil && l.MediaType == "" && l.From >= 0
}

// AsKey returns the record as the loader takes it.
func (p Record) AsKey() transfer.Key {
	part := p.Part
	if part == nil {
		part = &rdb.Part{Type: rdb.String, Value: p.Value}
	}
	part.DB, part.Key = database.Split([]byte(p.Key))
	part.Deadline = p.Deadline
	return transfer.Key{Part: part, TTL: p.TTL, MediaType: p.MediaType}
}

// Write writes the lines for a key, or a part of one. Each has the deadline, and the last one has k.TTL.
func Write(w io.Writer, k transfer.Key) error {
	if k.Type != rdb.String || k.From == 0 && !k.More && len(k.Value) <= op.MaxValueLimit {
		return writeLine(w, k)
	}
	for piece := range k.Pieces(linePiece) {
		if err := writeLine(w, piece); err != nil {
			return err
		}
	}
	return nil
}

func writeLine(w io.Writer, k transfer.Key) error {
	l := recordLine{KeyField: document.NewKey(k.Name()), MediaType: k.MediaType}
	if k.Type == rdb.String {
		l.ValueField = document.NewValue(k.Value)
		l.Line = Line{From: int64(k.From), More: k.More}
	} else {
		l.Line = LineOf(k.Part)
	}
	if k.TTL > 0 && !k.More {
		l.TTL = k.TTL.String()
	}
	if k.Deadline != 0 {
		l.Expires = time.UnixMilli(min(k.Deadline, lastDeadline)).UTC().Format(time.RFC3339Nano)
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
	case bytes.Contains(text, []byte(`"System.`)), bytes.Contains(text, []byte(`"@{`)):
		return fmt.Errorf("%w; PowerShell turns deep objects into strings, unless ConvertTo-Json gets -Depth 10", err)
	}
	return err
}
