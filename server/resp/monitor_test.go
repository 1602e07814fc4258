package resp

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestAMonitorSeesCommandsButNoSecrets(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.look = func(op.Lookup) bool { return true }
	s, addr := startServer(t, ServerConfig{Node: node})
	c, m := dial(t, addr), dial(t, addr)
	m.want("MONITOR", "+OK")
	for _, line := range []string{"GET k", "AUTH default secret", "CONFIG GET timeout", "SELECT 2", "set k \"\r\n\xff", "EVAL redis.call('del','k') 0"} {
		c.do(line)
	}
	for _, want := range []string{
		`[0 c] "GET" "k"`, `[0 c] "AUTH" "(redacted)"`, `[0 c] "SELECT" "2"`, `[2 c] "set" "k" "\"\r\n\xff"`,
		`[2 c] "EVAL" "redis.call('del','k')" "0"`, `[2 lua] "del" "k"`,
	} {
		got := strings.Replace(m.read(), c.conn.LocalAddr().String(), "c", 1)
		if !regexp.MustCompile(`^\+\d+\.\d{6} ` + regexp.QuoteMeta(want) + "$").MatchString(got) {
			t.Errorf("%s, want a time and %s", got, want)
		}
	}
	c.do("ECHO " + strings.Repeat("x", 100_000))
	if got := m.read(); len(got) > 20_000 || !strings.HasSuffix(got, `x" "(truncated)"`) {
		t.Errorf("a long command has a line of %d bytes, want it truncated", len(got))
	}
	m.do("RESET") // its own line
	if got := m.read(); got != "+RESET" || s.monitors.any() {
		t.Errorf("RESET: %s, and there are monitors: %v", got, s.monitors.any())
	}
}
