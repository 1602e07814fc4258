package rdb

import (
	"bytes"
	"testing"
)

func TestEachRangeOfAStringPayload(t *testing.T) {
	value := bytes.Repeat([]byte("abcdefg"), 10)
	want := Redis.Payload(&Part{Type: String, Value: value})
	payload := NewStringPayload(len(value), func(at int, into []byte) { copy(into, value[at:]) })
	if payload.Len() != len(want) {
		t.Fatalf("%d bytes, want %d", payload.Len(), len(want))
	}
	for to := range len(want) + 1 {
		for from := range to {
			got := make([]byte, to-from)
			payload.Read(from, got)
			if !bytes.Equal(got, want[from:to]) {
				t.Fatalf("bytes %d to %d: %q, want %q", from, to, got, want[from:to])
			}
		}
	}
}
