package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/document"
)

func newKey(key string) document.KeyField { return document.NewKey([]byte(key)) }

// newValue returns the field of a value, where there may be none.
func newValue(value []byte) *document.ValueField { return new(document.NewValue(value)) }

// record is a key with its value, as get and scan print it.
type record struct {
	document.KeyField
	*document.ValueField        // nil where only the key was asked for
	Version              uint64 `json:"version"`
	TTL                  *int64 `json:"ttl_ms"` // null: the key does not expire
}

func newRecord(key string, value *document.ValueField, version uint64, ttl time.Duration) record {
	return record{KeyField: newKey(key), ValueField: value, Version: version, TTL: milliseconds(ttl)}
}

// milliseconds returns ttl for a JSON field, nil if it is none.
func milliseconds(ttl time.Duration) *int64 {
	if ttl == 0 {
		return nil
	}
	return new(ttl.Milliseconds())
}

func (con *console) printJSON(v any) error { return writeJSON(con.out, v) }

func writeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

func (con *console) print(v any) error {
	_, err := fmt.Fprintln(con.out, v)
	return err
}

// note prints a message for people.
func (con *console) note(format string, args ...any) {
	fmt.Fprintf(con.err, format+"\n", args...)
}

// escape returns s for a line of text. Bytes that cannot be printed, and backslashes, are escaped
// as in a Go string.
func escape(s string) string {
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// quotedBytes is how much of a key a message shows.
const quotedBytes = 64

// quoted returns key for a message. A long key is cut.
func quoted(key string) string {
	if len(key) <= quotedBytes {
		return strconv.Quote(key)
	}
	return strconv.Quote(key[:quotedBytes]) + "…"
}
