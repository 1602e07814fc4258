package resp

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
)

// TestReadsNeverGetUnknown, while the answers to all log entries are lost.
func TestReadsNeverGetUnknown(t *testing.T) {
	t.Parallel()
	const read, write, queued = "-CLUSTERDOWN", "-UNKNOWN", "+QUEUED"
	const twoReads = `return {redis.call('get', '{t}a'), redis.call('get', '{t}b')}`
	multi := bulks("MULTI") + bulks("GET", "{t}a")
	for name, tc := range map[string]struct {
		sent string
		want []string
	}{
		"between writes":          {bulks("INCR", "a") + bulks("GET", "a") + bulks("INCR", "a"), []string{write, read, write}},
		"in the executor's batch": {bulks("INCRBYFLOAT", "a", "1") + bulks("GET", "a") + bulks("INCRBYFLOAT", "a", "1"), []string{write, read, write}},
		"several keys":            {bulks("SUNION", "{t}a", "{t}b"), []string{read}},
		"direct transaction":      {multi + bulks("GET", "{t}b") + bulks("EXEC"), []string{"+OK", queued, queued, read}},
		"executed transaction":    {multi + bulks("SUNION", "{t}b") + bulks("EXEC"), []string{"+OK", queued, queued, read}},
		"writing transaction":     {multi + bulks("INCR", "{t}b") + bulks("EXEC"), []string{"+OK", queued, queued, write}},
		"EVAL":                    {bulks("EVAL", twoReads, "0"), []string{read}},
		"EVAL_RO":                 {bulks("EVAL_RO", twoReads, "0"), []string{read}},
		"writing script":          {bulks("EVAL", "redis.call('incr', 'a')", "0"), []string{write}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			node.bend = func(req op.Request, _ op.Result) *op.Error {
				if op.Has(req.Op, op.ReadOnly) {
					return nil
				}
				return op.UnknownOutcome("the answer is lost")
			}
			_, address := startServer(t, ServerConfig{Node: node, CommandTimeout: 2 * time.Second})
			c := dial(t, address)
			if _, err := io.WriteString(c.conn, tc.sent); err != nil {
				t.Fatal(err)
			}
			for i, want := range tc.want {
				if got := c.read(); strings.HasPrefix(got, write) != (want == write) {
					t.Errorf("reply %d: %q, want %s", i, got, want)
				}
			}
		})
	}
}

// TestEvictionSaysUnknownOnlyOfWrites: the reason takes the place of the replies that are dropped.
func TestEvictionSaysUnknownOnlyOfWrites(t *testing.T) {
	t.Parallel()
	get := bulks("GET", "k")
	set := bulks("SET", "k", "v")
	for sent, want := range map[string]string{get: "-ERR", set: "-UNKNOWN", set + get: ""} {
		node := newTestNode(t)
		memory := budget.New(1 << 20)
		s, address := startServer(t, ServerConfig{Node: node, Memory: memory, CommandTimeout: time.Minute})
		node.setHold(func(req op.Request) bool {
			o, hasKey := req.Op.(op.Keyful)
			return hasKey && string(o.KeyAt(op.XXHash, 0)) == "k"
		})
		c := dial(t, address)
		if _, err := io.WriteString(c.conn, sent); err != nil {
			t.Fatal(err)
		}
		<-node.kept
		for _, client := range s.conns() {
			client.session.Account.Add(2 << 20)
		}
		replies, _ := io.ReadAll(c.conn)
		if got, _, _ := strings.Cut(string(replies), " "); got != want {
			t.Errorf("after %q: %q, want %q", sent, replies, want)
		}
		node.setHold(nil)
		node.release(0)
	}
}
