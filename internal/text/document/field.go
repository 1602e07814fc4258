// Package document has the JSON that the command line and HTTP share: keys, values, times to live,
// and transactions.
//
// Invariant: the command line and HTTP have no other form of these documents, so they cannot differ.
package document

import (
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/ringraft/ringraft/internal/op"
)

// KeyField is a key: "key" if it is valid UTF-8, else "key_base64".
type KeyField struct {
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
}

// NewKey returns the field for a key.
func NewKey(key []byte) KeyField {
	if utf8.Valid(key) {
		return KeyField{Key: new(string(key))}
	}
	return KeyField{KeyBase64: key}
}

// KeyBytes returns the key. It refuses keys that clients may not use. It does not check the length.
func (f KeyField) KeyBytes() ([]byte, *op.Error) {
	key := f.KeyBase64
	switch {
	case f.Key != nil && f.KeyBase64 != nil:
		return nil, op.Invalid("key", "is given twice, as text and in base64")
	case f.Key != nil:
		key = []byte(*f.Key)
	case f.KeyBase64 == nil:
		return nil, op.Invalid("key", "is missing, and so is key_base64")
	}
	return key, op.CheckClientKey(key)
}

// ValueField is a value: "value" if it is valid UTF-8, else "value_base64".
type ValueField struct {
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// NewValue returns the field for a value. It does not copy the value, so nobody may change it any
// more.
func NewValue(value []byte) ValueField {
	if utf8.Valid(value) {
		return ValueField{Value: new(unsafe.String(unsafe.SliceData(value), len(value)))}
	}
	return ValueField{ValueBase64: value}
}

// HasValue reports whether there is a value.
func (f ValueField) HasValue() bool { return f.Value != nil || f.ValueBase64 != nil }

// ValueBytes returns the value. It does not check the length.
func (f ValueField) ValueBytes() ([]byte, *op.Error) {
	switch {
	case f.Value != nil && f.ValueBase64 != nil:
		return nil, op.Invalid("value_base64", "is given together with value")
	case f.Value != nil:
		return []byte(*f.Value), nil
	case f.ValueBase64 != nil:
		return f.ValueBase64, nil
	}
	return nil, op.Invalid("value", "is missing, and so is value_base64")
}

// LongestTTL is op.MaxTTL as a duration.
const LongestTTL = op.MaxTTL * time.Millisecond

// TTL returns the milliseconds in text, or 0 for nil, which means that the record does not expire.
func TTL(text *string) (int64, *op.Error) {
	if text == nil {
		return 0, nil
	}
	ttl, err := time.ParseDuration(*text)
	switch {
	case err != nil:
		return 0, op.Invalid("ttl", "is %.64q; it must be a time such as 30s or 1h30m", *text)
	case ttl < time.Millisecond || ttl > LongestTTL:
		return 0, op.Invalid("ttl", "is %v; it must lie between 1ms and %v", ttl, LongestTTL)
	case ttl%time.Millisecond != 0:
		return 0, op.Invalid("ttl", "is %v; it must be a whole number of milliseconds", ttl)
	}
	return ttl.Milliseconds(), nil
}
