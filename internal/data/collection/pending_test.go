package collection

import (
	"math"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// TestPendingEntriesOfAForgedGroupCauseNoPanic: with stream|copy, a client can give a group any number.
func TestPendingEntriesOfAForgedGroupCauseNoPanic(t *testing.T) {
	t.Parallel()
	c := &Call{Tree: tree.New(memory{})}
	c.stream().setGroup(group{name: []byte("g"), number: math.MaxUint64})
	c.stream().setPending(group{number: 1}, pending{}, 0)
	mustDo(t, c.Tree, 1, "xpending", "g")
}

// TestTooLargeAnswersAreOnlyCounted: each pending entry repeats the name of its consumer, so a small stream can have a huge answer.
func TestTooLargeAnswersAreOnlyCounted(t *testing.T) {
	t.Parallel()
	c, long := tree.New(memory{}), strings.Repeat("n", 1<<20)
	mustDo(t, c, 1, "xgroup|create", "g", "0", "mkstream")
	for range 20 {
		mustDo(t, c, 1, "xadd", "*", "f", long)
		mustDo(t, c, 1, "xreadgroup", "g", long, ">")
	}
	for line, want := range map[string]int{"xpending g - + 99": 20971853, "xinfo|stream full count 0": 23069583, "xrange - +": 20971873} {
		var args [][]byte
		for word := range strings.FieldsSeq(line) {
			args = append(args, []byte(word))
		}
		a, _ := Find(args[0]).Do(&Call{Tree: c}, args[1:])
		if err, ok := a.Err.(interface{ Size() int }); !ok || err.Size() != want {
			t.Errorf("%s: %d bytes, %v; want an error with the size %d", line, len(a.Value), a.Err, want)
		}
	}
}
