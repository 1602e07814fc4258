package consensus

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// listening is a node of one follower in a trio, whose silence a test looks for.
type listening struct {
	*silence
	t        *testing.T
	follower *Replica
	leader   string
}

func newListening(t *testing.T, g *ensemble) *listening {
	leader, followers := g.leader()
	h := g.hosts[followers[0].node]
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	return &listening{newSilence(h.elections), t, followers[0], leader.node}
}

// looks looks at every beat for a while, and wants the leader to be called silent in the end, or not.
func (l *listening) looks(what string, while time.Duration, silent bool) {
	l.t.Helper()
	for end := time.Now().Add(while); time.Now().Before(end); {
		time.Sleep(UntilNext(Beat(testHeartbeat)))
		l.look([]*Replica{l.follower})
	}
	if l.silent[l.leader] != silent {
		l.t.Errorf("%s, its leader is called silent: %v", what, !silent)
	}
}

func TestSilentLeadersAreNoticed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		l := newListening(t, g)
		l.looks("while it is heard", 10*testHeartbeat, false)
		g.fabric.Isolate(l.follower.node)
		l.looks("after less than the timeout", testHeartbeat/2, false)
		l.looks("after the timeout", testHeartbeat, true)
		g.fabric.HealAll()
		g.leader()
		l.looks("since all is well", testHeartbeat, false)
		if !l.follower.raft.LastContact().After(time.Now().Add(-testHeartbeat)) {
			t.Fatal("the follower hears no leader")
		}
	})
}

// TestWhoStoodStillJudgesNobody: after a pause it has heard of nobody.
func TestWhoStoodStillJudgesNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		l := newListening(t, g)
		l.looks("while it is heard", 2*testHeartbeat, false)
		g.fabric.Isolate(l.follower.node)
		l.follower.host.stop() // no beat is counted
		time.Sleep(2 * testHeartbeat)
		l.looks("just after a pause", Beat(testHeartbeat), false)
	})
}
