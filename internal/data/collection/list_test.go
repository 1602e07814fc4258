package collection

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// TestPushBesideAnElementInsertedIntoAWideGap: its key is shorter than a position.
func TestPushBesideAnElementInsertedIntoAWideGap(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	mustDo(t, c, 1, "rpush", slices.Concat([]string{"first"}, make([]string, 600), []string{"last"})...)
	mustDo(t, c, 1, "lrem", "0", "")
	mustDo(t, c, 1, "linsert", "before", "last", "c")
	mustDo(t, c, 1, "ltrim", "1", "1")
	mustDo(t, c, 1, "rpush", "e")
	mustDo(t, c, 1, "lpush", "a")
	mustDo(t, c, 1, "linsert", "before", "c", "b")
	mustDo(t, c, 1, "linsert", "after", "c", "d")
	if got := fmt.Sprintf("%s", mustDo(t, c, 1, "lrange", "0", "-1").List); got != "[a b c d e]" {
		t.Errorf("got %s, want [a b c d e]", got)
	}
}
