package opcodec

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestARequestHasABoundedNumberOfArguments: each takes 24 bytes of memory, even an empty one. Old logs can have more.
func TestARequestHasABoundedNumberOfArguments(t *testing.T) {
	const inLogs = 1 << 20 // arguments of one command
	push := op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: make([][]byte, op.MaxArguments)}
	req := op.Request{Op: txnop.Series{Ops: slices.Repeat([]op.Op{push}, inLogs/op.MaxArguments+1)}}
	if _, err := DecodeRequest(req.AppendTo(nil)); err == nil {
		t.Error("the request was decoded")
	}
	var entry op.EntryBuilder
	entry.Add(op.AppendCommand(nil, req.Command()))
	if err := CheckEntry(entry.Build(1, nil)); err != nil {
		t.Errorf("in a log: %v", err)
	}
}
