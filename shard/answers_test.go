package shard

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/shard/internal/answermemory"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// askLatest asks as a node without a replica of group 1 does. The answer keeps its memory until ctx ends.
func askLatest(ctx context.Context, t *testing.T, n *Node, level op.Level, keys ...string) (results []op.Result) {
	t.Helper()
	question := binary.BigEndian.AppendUint64([]byte{byte(peercall.Latest)}, 1)
	question = append(question, make([]byte, 16)...) // no term, and no applied index
	for _, key := range keys {
		read := op.Request{Level: level, Op: op.Get{Key: []byte(key)}}
		question = fields.AppendBytes(question, read.AppendTo(nil))
	}
	answer, err := n.PeerHandler().HandleCall(ctx, Caller{Node: "n2", Member: true}, question)
	if err != nil {
		t.Fatal(err)
	}
	parts, err := peercall.SplitParts(answer)
	if err != nil || len(parts) != 1+len(keys) {
		t.Fatalf("%d parts for %d reads: %v", len(parts), len(keys), err)
	}
	for _, part := range parts[1:] {
		results = append(results, peercall.DecodeAnswer(op.KindUnavailable, "n1", part))
	}
	return results
}

// TestAnswersToNodesWithoutAReplicaStayWithinTheirBudget, and short ones do not wait for long ones.
func TestAnswersToNodesWithoutAReplicaStayWithinTheirBudget(t *testing.T) {
	t.Parallel()
	const limit = 8 << 20
	values := map[string][]byte{"long": bytes.Repeat([]byte("v"), 900<<10), "short": []byte("v")}
	for _, level := range []op.Level{op.Fresh, op.Linearizable} {
		bubble.Test(t, func(t *testing.T) {
			n := startAlone(t, nil)
			n.reader.Answers = budget.New(limit)
			for key, value := range values {
				write := op.Request{Op: op.Set{Key: []byte(key), Value: value}}
				if _, err := n.forwarder.ServeCall(t.Context(), write.AppendTo(nil)); err != nil {
					t.Fatal(err)
				}
			}
			unsent, send := context.WithCancel(t.Context())
			held := 0
			for range 20 {
				results := askLatest(unsent, t, n, level, "long", "short")
				long, short := results[0], results[1]
				isLeftToAnotherCall := long.Err != nil && long.Err.Next() == op.AskElsewhere && long.Err.Node == "n1"
				if !isLeftToAnotherCall && !bytes.Equal(long.Value, values["long"]) {
					t.Fatalf("the long read has %d bytes: %v", len(long.Value), long.Err)
				}
				if !bytes.Equal(short.Value, values["short"]) {
					t.Fatalf("the short read has %q: %v", short.Value, short.Err)
				}
				held += answermemory.Copies * len(long.Value)
			}
			if held == 0 || held > limit {
				t.Errorf("the answers take %d bytes, and their budget has %d", held, limit)
			}
			send()
			synctest.Wait()
			if used := n.reader.Answers.Used(); used != 0 {
				t.Errorf("%d bytes are still in use", used)
			}
		})
	}
}
