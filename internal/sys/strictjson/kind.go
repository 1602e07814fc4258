package strictjson

import (
	"encoding"
	"reflect"
)

// kind is what a JSON value is, in words for people.
type kind string

const (
	none    kind = "" // nothing that a value begins with
	null    kind = "null"
	text    kind = "a string"
	number  kind = "a number"
	boolean kind = "true or false"
	object  kind = "an object"
	list    kind = "a list"
)

// kindOf returns the kind of the value that begins with c.
func kindOf(c byte) kind {
	switch {
	case c == '"':
		return text
	case c == '{':
		return object
	case c == '[':
		return list
	case c == 'n':
		return null
	case c == 't' || c == 'f':
		return boolean
	case c == '-' || c >= '0' && c <= '9':
		return number
	}
	return none
}

// kindFor returns the kind that v takes.
func kindFor(v reflect.Value) kind {
	switch _, parses := textOf(v); {
	case parses:
		return text
	case v.Kind() == reflect.Struct:
		return object
	case v.Kind() == reflect.String || isBytes(v):
		return text
	case v.Kind() == reflect.Slice:
		return list
	case v.Kind() == reflect.Bool:
		return boolean
	}
	return number
}

// textOf returns v if it reads itself from a string.
func textOf(v reflect.Value) (u encoding.TextUnmarshaler, ok bool) {
	return reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr())
}

func isBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
}

// formOf says what v takes: form, or what follows from its type.
func formOf(v reflect.Value, form string) string {
	switch {
	case form != "":
		return form
	case isBytes(v):
		return "a string in base64"
	case v.Kind() == reflect.Uint64:
		return "a whole number from 0 to 2^64-1"
	case v.Kind() == reflect.Int64:
		return "a whole number from -2^63 to 2^63-1"
	}
	return string(kindFor(v))
}
