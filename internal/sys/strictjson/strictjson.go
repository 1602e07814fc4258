// Package strictjson decodes JSON documents, and refuses what encoding/json accepts silently:
// unknown fields, fields given twice, null in a list, invalid text, and anything after the document.
//
// It reads a document once, from front to back, and stops at the first error. Lists and nesting
// have limits. So the cost of a document depends only on its length.
package strictjson

import (
	"errors"
	"reflect"
	"unicode/utf8"
)

const (
	// MaxList is the maximum number of elements in a list: as many as a transaction has keys. A user's own file has no such limit.
	MaxList = 200_000
	// Room is asked for roomStep elements at a time, with elementCost bytes for each.
	roomStep    = 1000
	elementCost = 512
	// maxDepth is how many lists and objects may lie within each other.
	maxDepth = 32
)

// SyntaxError means that the text is not a JSON document.
type SyntaxError struct{ reason string }

func (e *SyntaxError) Error() string { return e.reason }

// FieldError means that a field does not exist, or has a wrong value.
type FieldError struct {
	Field  string // its path, as then[0].set.ttl; "" is the document itself
	Reason string
}

func (e *FieldError) Error() string {
	if e.Field == "" {
		return "the document " + e.Reason
	}
	return e.Field + " " + e.Reason
}

// ErrNoRoom means that memory for a list was refused.
var ErrNoRoom = errors.New("there is no memory for the lists of the document")

// DecodeWithin fills v from text. v points to a structure of strings, bytes (base64 in the document),
// whole numbers, booleans, types with UnmarshalText, structures, lists of these, and pointers to them. The tag "form" of a
// field describes its value for error messages. The error is a [SyntaxError] or a [FieldError].
// Names of fields may have any letter case. A field that is null counts as left out.
// Long lists take far more memory than their text, so it asks room for those bytes. room may be nil.
func DecodeWithin(text []byte, v any, room func(bytes int) bool) error {
	return decode(decoder{text: text, room: room}, v)
}

// DecodeFile is DecodeWithin for what a script has written. There a null is often a variable that was not set. So it refuses null
// for fields with the tag null:"refused", whose default would change what happens. And it takes 5.0 for 5.
func DecodeFile(text []byte, v any) error { return decode(decoder{text: text, inFile: true}, v) }

func decode(d decoder, v any) error {
	if !utf8.Valid(d.text) {
		return &SyntaxError{"it is not valid UTF-8"}
	}
	if err := d.value(reflect.ValueOf(v).Elem(), ""); err != nil {
		return err
	}
	if d.peek(); d.at < len(d.text) {
		return &SyntaxError{"something follows the JSON document"}
	}
	return nil
}
