package resp

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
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

func TestSortWithoutSortingReturnsAPageInTheStoredOrder(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("RPUSH l e d c b a", ":5")
	c.want("ZADD z 1 e 2 d 3 c 4 b 5 a", ":5")
	for options, want := range map[string]string{
		"":                                  "[e d c b a]",
		" DESC":                             "[a b c d e]",
		" LIMIT 1 2":                        "[d c]",
		" LIMIT 1 2 DESC":                   "[b c]",
		" LIMIT -3 1":                       "[e]",
		" LIMIT 3 -1 DESC":                  "[d e]",
		" LIMIT 4 9223372036854775807":      "[a]",
		" LIMIT 0 0":                        "[]",
		" LIMIT 9223372036854775807 1 DESC": "[]",
	} {
		c.want("SORT l BY nosort"+options, want)
		c.want("SORT z BY nosort"+options, want)
	}
}
