package reqlog

import (
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestReadsAreSpreadWhileAKeyIsHot: within two seconds, and not for much longer. Those of pinned keys are always spread.
func TestReadsAreSpreadWhileAKeyIsHot(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := New()
		l.Pin([][]byte{[]byte("pinned")})
		conns := connections(l, 10)
		cold := func(i int) string { return strconv.Itoa(i) }
		mostly := func(i int) string {
			if i/16%10 < 9 {
				return "hot"
			}
			return cold(i)
		}
		for _, phase := range []struct {
			name   string
			next   func(int) string
			writes bool
			want   bool
		}{{"all keys get the same", cold, false, false}, {"one key gets most", mostly, false, true}, {"all get the same again", cold, false, false}, {"one key gets most writes", mostly, true, false}} {
			load(l, conns, 50_000, 2*time.Second, phase.writes, phase.next)
			if got := l.Spreads([]byte("hot")); got != phase.want {
				t.Errorf("%s: spread: %v", phase.name, got)
			}
			if !l.Spreads([]byte("pinned")) || l.Spreads([]byte("1")) {
				t.Errorf("%s: the pinned key is not spread, or another one is", phase.name)
			}
		}
		l.Pin(nil)
		if l.Spreads([]byte("pinned")) {
			t.Error("a key is spread that is no longer pinned")
		}
	})
}
