package cache

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Codec converts between values and their stored bytes. Any number of goroutines use it at once.
type Codec interface {
	// Marshal gets a value of the cache's type. The cache may keep the result.
	Marshal(value any) ([]byte, error)
	// Unmarshal gets a pointer to a zero value. Other callers share data, so Unmarshal must not change or keep it.
	Unmarshal(data []byte, value any) error
}

// JSON is the default [Codec], that of package encoding/json.
type JSON struct{}

// Marshal implements [Codec].
func (JSON) Marshal(value any) ([]byte, error) { return json.Marshal(value) }

// Unmarshal implements [Codec].
func (JSON) Unmarshal(data []byte, value any) error { return json.Unmarshal(data, value) }

// Raw is the [Codec] that stores a string or []byte as it is.
type Raw struct{}

// Marshal implements [Codec].
func (Raw) Marshal(value any) ([]byte, error) {
	switch value := value.(type) {
	case string:
		return []byte(value), nil
	case []byte:
		return bytes.Clone(value), nil
	}
	return nil, fmt.Errorf("the codec Raw takes string and []byte, not %T", value)
}

// Unmarshal implements [Codec].
func (Raw) Unmarshal(data []byte, value any) error {
	switch value := value.(type) {
	case *string:
		*value = string(data)
	case *[]byte:
		*value = bytes.Clone(data)
	default:
		return fmt.Errorf("the codec Raw takes *string and *[]byte, not %T", value)
	}
	return nil
}

// notFound is the stored form of a row that does not exist. A value that begins with these bytes is stored behind another copy of them.
const notFound = "\x00ringraft:not-found"

func encode[V any](codec Codec, value V) ([]byte, error) {
	data, err := codec.Marshal(value)
	if err == nil && bytes.HasPrefix(data, []byte(notFound)) {
		data = append([]byte(notFound), data...)
	}
	return data, err
}

// decode returns false for a row that does not exist.
func decode[V any](codec Codec, data []byte) (value V, found bool, err error) {
	if string(data) == notFound {
		return value, false, nil
	}
	err = codec.Unmarshal(bytes.TrimPrefix(data, []byte(notFound)), &value)
	if err != nil {
		return *new(V), false, err
	}
	return value, true, nil
}
