package resp

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/testhash"
)

// TestSortDoesNotReachKeysOfTheNodes through its patterns, which make keys that do not stand among the arguments.
func TestSortDoesNotReachKeysOfTheNodes(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("RPUSH l x", ":1")
	hidden := string(testhash.Hash().WatchKey([]byte("k")))
	for _, command := range []string{"SORT l BY " + hidden + "*", "SORT l BY no GET " + hidden + "*", "SORT l BY no STORE " + hidden} {
		if got := c.do(command); !strings.HasPrefix(got, "-ERR key") {
			t.Errorf("%q: %s", command, got)
		}
	}
	c.want("SORT l BY no GET "+strings.Repeat("k", 40_000)+"*", "-ERR key: has 40001 bytes; the limit is 32768")
}
