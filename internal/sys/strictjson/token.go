package strictjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// peek skips spaces and returns the byte that follows, which stays unread; 0 at the end.
func (d *decoder) peek() byte {
	for d.at < len(d.text) {
		switch c := d.text[d.at]; c {
		case ' ', '\t', '\r', '\n':
			d.at++
		default:
			return c
		}
	}
	return 0
}

func (d *decoder) syntaxError() error {
	if d.at >= len(d.text) {
		return &SyntaxError{"it is not valid JSON: it ends too early"}
	}
	place := fmt.Sprintf("byte %d", d.at+1)
	if lines := bytes.Count(d.text[:d.at], []byte("\n")); lines > 0 {
		place += fmt.Sprintf(" (in its line %d)", lines+1)
	}
	c, _ := utf8.DecodeRune(d.text[d.at:])
	return &SyntaxError{fmt.Sprintf("it is not valid JSON: %s, %q, does not belong there", place, c)}
}

// word reads a number, true, false or null.
func (d *decoder) word() (string, error) {
	rest := d.text[d.at:]
	if end := bytes.IndexAny(rest, ",:]} \t\r\n"); end >= 0 {
		rest = rest[:end]
	}
	if !json.Valid(rest) {
		return "", d.syntaxError()
	}
	d.at += len(rest)
	return string(rest), nil
}

// string reads a string. What it returns may be part of the document's text.
func (d *decoder) string() ([]byte, error) {
	start, escaped := d.at, false
	for d.at++; d.at < len(d.text); d.at++ {
		switch c := d.text[d.at]; {
		case c == '"':
			d.at++
			if !escaped {
				return d.text[start+1 : d.at-1], nil
			}
			return unescape(d.text[start:d.at])
		case c == '\\':
			escaped = true
			d.at++
		case c < ' ':
			return nil, d.syntaxError()
		}
	}
	return nil, d.syntaxError()
}

// unescape returns what a string in quotes stands for.
func unescape(quoted []byte) ([]byte, error) {
	var s string
	if err := json.Unmarshal(quoted, &s); err != nil {
		return nil, &SyntaxError{"it is not valid JSON: " + err.Error()}
	}
	if halfPair(quoted, s) {
		return nil, &FieldError{Reason: "has half a surrogate pair, which stands for no character"}
	}
	return []byte(s), nil
}

// halfPair reports whether a string in quotes, which stands for s, has an escape that is half of a
// surrogate pair. The decoder of encoding/json puts U+FFFD there, so s has more of them than the string.
func halfPair(quoted []byte, s string) bool {
	n := strings.Count(s, "\ufffd")
	if n == 0 {
		return false
	}
	escapes := bytes.ToLower(bytes.ReplaceAll(quoted, []byte(`\\`), nil))
	return n > bytes.Count(escapes, []byte("\ufffd"))+bytes.Count(escapes, []byte(`\ufffd`))
}

// misplaced reports a value of another kind than v takes.
func (d *decoder) misplaced(is kind, v reflect.Value, form string) error {
	shown := string(is)
	if is == number || is == boolean {
		word, err := d.word()
		if err != nil {
			return err
		}
		shown = fmt.Sprintf("%.32s", word)
	}
	return &FieldError{Reason: "is " + shown + "; it must be " + formOf(v, form)}
}
