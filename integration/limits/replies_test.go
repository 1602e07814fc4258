package limits

import (
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

// TestLargeRepliesKeepTheirPlace: a reply that fits into no message between nodes still shows the commands before it, and none after it.
func TestLargeRepliesKeepTheirPlace(t *testing.T) {
	short.Skip(t)
	if detectsRaces() && !*everywhere {
		t.Skip("needs -everywhere")
	}
	nodes := startCluster(t, allRoles)
	for _, at := range []role{follower, outsider} {
		for name, p := range map[string]probe{"pipeline": {try: largePipeline}, "XRANGE": {try: replyOfStream}} {
			if err := p.attempt(&session{T: t, cluster: nodes, role: at}, 19*mib); err != nil {
				t.Errorf("%s at the %s: %v", name, at, err)
			}
		}
	}
}

func largePipeline(c *session, size int) error {
	const element = 32 << 10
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
		return err
	}
	for i, step := range steps {
		if refusal, failed := replies[i].(redis.Error); failed {
			return refusal
		}
		if got := measure(replies[i]); got != step.want {
			c.Errorf("%v at the %s measures %d, want %d", step.command, c.role, got, step.want)
		}
	}
	return nil
}
