package resp

import (
	"bufio"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/admission"
)

// TestOverloadRefusesWritesWithoutEffect also shows that each kind of write returns its ticket: time stands still, so none expires.
func TestOverloadRefusesWritesWithoutEffect(t *testing.T) {
	t.Parallel()
	incrs := slices.Repeat([]string{"INCR n"}, 40)
	for name, tc := range map[string]struct {
		order    string
		commands []string
		refused  int
	}{
		"series":       {"connection", incrs, 40},
		"order by key": {"key", incrs, 40},
		"with reads":   {"connection", slices.Repeat([]string{"INCR n", "GET other"}, 40), 80},
		"scripts":      {"connection", slices.Repeat([]string{"EVAL return(redis.call('incr',KEYS[1])) 1 n"}, 40), 40},
		"MULTI":        {"connection", slices.Concat([]string{"MULTI"}, incrs, []string{"EXEC"}), 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				l := newPipes()
				s, _ := startServer(t, ServerConfig{Node: newTestNode(t), Listener: l})
				q := admission.NewQueue(40, time.Millisecond, time.Millisecond)
				s.front.Limiter.Large = q
				conn := l.dial()
				defer conn.Close()
				c := &testClient{t, conn, bufio.NewReader(conn)}
				c.do("WRITEORDER " + tc.order)
				send := func(wantRefused int, wantCount string) {
					t.Helper()
					c.send(tc.commands...)
					refused := 0
					for range tc.commands {
						if strings.HasPrefix(c.read(), "-TRYAGAIN overloaded") {
							refused++
						}
					}
					if count := c.do("INCRBY n 0"); refused != wantRefused || count != wantCount {
						t.Fatalf("%d refused, and n is %q; want %d and %q", refused, count, wantRefused, wantCount)
					}
				}
				send(0, ":40")
				if !q.Enter(t.Context(), 40) {
					t.Fatal("the ticket was not returned")
				}
				send(tc.refused, ":40")
				q.Leave(40)
				send(0, ":80")
			})
		})
	}
}
