package op

import (
	"slices"
	"testing"
)

// TestARequestHasABoundedNumberOfArguments: each takes 24 bytes of memory, even an empty one. Old logs can have more.
func TestARequestHasABoundedNumberOfArguments(t *testing.T) {
	push := Element{Key: []byte("l"), Name: []byte("rpush"), Args: make([][]byte, MaxArguments)}
	req := Request{Op: Series{Ops: slices.Repeat([]Op{push}, readArguments/MaxArguments+1)}}
	if _, err := DecodeRequest(req.AppendTo(nil)); err == nil {
		t.Error("the request was decoded")
	}
	var entry EntryBuilder
	entry.Add(AppendCommand(nil, req.Command()))
	if err := CheckEntry(entry.Build(1, nil)); err != nil {
		t.Errorf("in a log: %v", err)
	}
}
