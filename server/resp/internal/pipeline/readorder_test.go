package pipeline

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// followerRig makes the front plan as at a follower.
type followerRig struct{ *rig }

func (followerRig) Leads(uint64) bool { return false }

func TestNoReadStaysOutsideACommitThatUsesItsKeyLater(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	lines := rapid.SampledFrom([]string{
		"SET {t}a 1", "SET {t}b 1", "RPUSH {t}l x", "RENAME {t}a {t}d",
		"GET {t}a", "GET {t}c", "MGET {t}c {t}a", "MGET {t}c {t}b", "MGET {t}e {t}c", "GET {t}e", "LRANGE {t}l 0 -1", "LLEN {t}l", "SORT_RO {t}l",
	})
	rapid.Check(t, func(t *rapid.T) {
		r.front.Leader = []Leader{r, followerRig{r}}[rapid.IntRange(0, 1).Draw(t, "role")]
		c := r.connect(access.System)
		for _, line := range append([]string{"RPUSH {t}l x"}, rapid.SliceOfN(lines, 4, 12).Draw(t, "commands")...) {
			args := bytes.Fields([]byte(line))
			c.newCommand(command.Request{Spec: c.Find(args[0]), Args: args[1:], MaxValue: op.DefaultMaxValue}, len(line), Data, false)
		}
		units := c.batch.units
		_, members := c.plan(units)
		for i := range units {
			for k := i + 1; k < len(units); k++ {
				overtaken := !slices.Contains(members, &units[i]) && slices.Contains(members, &units[k])
				if overtaken && (units[k].hidesKeys() || units[i].mayUse(units[k].appendKeys(nil))) {
					t.Fatalf("command %d runs after command %d", i, k)
				}
			}
		}
	})
}

func TestReadsAtAReplicaRunInTurn(t *testing.T) {
	t.Parallel()
	c := newRig(t).connect(access.System)
	c.session.OrderByKey = true // as at the cluster port
	get := c.newCommand(command.Request{Spec: c.Find([]byte("GET")), Args: [][]byte{[]byte("{t}a")}}, 0, Data, false)
	for _, level := range []op.Level{op.Fresh, op.Available, op.Bounded, op.Session, op.Local, op.Linearizable} {
		c.session.SetReadMode(level, 1)
		if got, want := c.readsConcurrently(get), level == op.Linearizable; got != want {
			t.Errorf("at level %v, concurrent is %v, want %v", level, got, want)
		}
	}
}
