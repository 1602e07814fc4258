package limits

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/testkit/short"
)

// TestLargeRepliesKeepTheirPlace: a reply that fits into no message between nodes still shows the commands before it, and none after it.
func TestLargeRepliesKeepTheirPlace(t *testing.T) {
	short.Skip(t)
	if detectsRaces() && !*everywhere {
		t.Skip("needs -everywhere")
	}
	const size, element = 18 * mib, 32 << 10
	nodes := startCluster(t, allRoles)
	for _, at := range []role{follower, outsider} {
		c := &session{T: t, cluster: nodes, role: at}
		c.reset()
		c.fillList(size, element)
		steps := []struct {
			command []any
			want    int
		}{
			{[]any{"LRANGE", key, 0, -1}, size},
			{[]any{"RPUSH", key, "x"}, size/element + 1},
			{[]any{"LRANGE", key, 0, -1}, size + 1},
			{[]any{"GET", key + "missing"}, 0},
			{[]any{"LPOP", key, size / element}, size},
			{[]any{"RPUSH", key, "x"}, 2},
		}
		for _, step := range steps {
			_ = c.conn.Send(step.command[0].(string), step.command[1:]...) // Do returns its error
		}
		replies, err := redis.Values(c.conn.Do(""))
		if err != nil {
			t.Fatal(err)
		}
		for i, step := range steps {
			if refusal, failed := replies[i].(redis.Error); failed || measure(replies[i]) != step.want {
				t.Errorf("%v at the %s: %d, %q; want %d", step.command, at, measure(replies[i]), refusal, step.want)
			}
		}
		c.reset()
		if err := replyOfStream(c, 20*mib); err != nil {
			t.Errorf("XRANGE at the %s: %v", at, err)
		}
	}
}
