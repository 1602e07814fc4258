package resp

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestAHaltEndsWhenTheClientCouldSeeTheError: the first write is refused, and the client sends more without reading.
func TestAHaltEndsWhenTheClientCouldSeeTheError(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		sends  time.Duration
		closed bool
	}{"a pipeline in pieces": {haltLimit / 2, false}, "an endless one": {2 * haltLimit, true}} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				node := newTestNode(t)
				node.bend = func(req op.Request, _ op.Result) *op.Error {
					if req.Op.Code() == op.CodeSet {
						return op.Unavailable("no leader")
					}
					return nil
				}
				dial := bubbleServer(t, ServerConfig{Node: node})
				c := dial()
				var replies bytes.Buffer
				var closed atomic.Bool
				var reader sync.WaitGroup
				reader.Go(func() {
					_, _ = replies.ReadFrom(c.conn) // until either side closes
					closed.Store(true)
				})
				c.send("SET first 1")
				for range tc.sends / (haltSilence / 2) {
					_, _ = io.WriteString(c.conn, bulks("INCR", "n")) // it fails once the server has closed
					time.Sleep(haltSilence / 2)
				}
				time.Sleep(time.Minute)
				dial().want("GET n", "nil")
				if closed.Load() != tc.closed {
					t.Errorf("closed: %v, want %v", closed.Load(), tc.closed)
				}
				if !tc.closed {
					c.block("INCR n")
					dial().want("GET n", "1")
				}
				c.conn.Close()
				reader.Wait()
				if !strings.HasPrefix(replies.String(), "-CLUSTERDOWN") {
					t.Errorf("replies %.100q, want the errors", replies.String())
				}
			})
		})
	}
}
