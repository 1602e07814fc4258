package fields

import (
	"encoding/binary"
	"errors"
	"testing"
	"time"
)

func TestReaderReadsWhatWasAppended(t *testing.T) {
	t.Parallel()
	at := time.Unix(1, 2)
	b := binary.AppendVarint(binary.AppendUvarint(nil, 1<<40), -3)
	b = AppendBytes(AppendBytes(append(b, 7), "text"), "")
	b = append(AppendTime(AppendTime(b, at), time.Time{}), "rest"...)
	r := Reader{B: b}
	if u, i, c := r.Uint(), r.Int(), r.Byte(); u != 1<<40 || i != -3 || c != 7 {
		t.Errorf("numbers: %d, %d, %d", u, i, c)
	}
	if text, none := r.Bytes(), r.Bytes(); string(text) != "text" || cap(text) != len(text) || none != nil {
		t.Errorf("byte strings: %q with room for %d, %v", text, cap(text), none)
	}
	if then, never := r.Time(), r.Time(); !then.Equal(at) || !never.IsZero() {
		t.Errorf("times: %v, %v", then, never)
	}
	if err := r.Done(); !errors.Is(err, ErrMalformed) {
		t.Errorf("bytes are left: err = %v, want %v", err, ErrMalformed)
	}
	r = Reader{B: []byte("rest")}
	if rest := r.Rest(); string(rest) != "rest" || r.Done() != nil {
		t.Errorf("rest: %q, %v", rest, r.Done())
	}
}

func TestReaderFailsWhereSomethingIsMissing(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(r *Reader){
		"uint":  func(r *Reader) { r.Uint() },
		"int":   func(r *Reader) { r.Int() },
		"byte":  func(r *Reader) { r.Byte(); r.Byte() },
		"bytes": func(r *Reader) { r.Bytes() },
		"time":  func(r *Reader) { r.Time() },
	} {
		r := Reader{B: []byte{0x80}}
		read(&r)
		if err := r.Err(); !errors.Is(err, ErrMalformed) || r.Uint() != 0 || r.Rest() != nil {
			t.Errorf("%s: err = %v, want %v, and zeros", name, err, ErrMalformed)
		}
	}
}
