package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestAVoterKnowsAnOldLeaderWithoutALease: also after it has confirmed the new one.
func TestAVoterKnowsAnOldLeaderWithoutALease(t *testing.T) {
	const old, quiet = "n1", 7
	for name, tc := range map[string]struct {
		then func(c *confirmations)
		free string
	}{
		"it has ended":                        {func(c *confirmations) { c.farewell(old, quiet) }, old},
		"it may live":                         {func(*confirmations) {}, ""},
		"another one has ended":               {func(c *confirmations) { c.farewell("n3", quiet) }, ""},
		"it has ended an older connection":    {func(c *confirmations) { c.farewell(old, quiet-1) }, ""},
		"its lease has ended by itself":       {func(*confirmations) { time.Sleep(2 * leaseWait) }, old},
		"it has ended, but one before it not": {func(c *confirmations) { c.noteOwn(1, "n3", 5); c.farewell(old, quiet) }, ""},
		"it has ended, and asks once more":    {func(c *confirmations) { c.farewell(old, quiet); c.noteOwn(2, old, quiet+1) }, ""},
	} {
		for _, confirmedNext := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				var c confirmations
				time.Sleep(2 * leaseWait)
				c.noteOwn(2, old, quiet)
				if confirmedNext {
					c.note(3, "n2")
				}
				tc.then(&c)
				if _, free := c.before(3); free != tc.free {
					t.Errorf("%s, next leader confirmed %t: %q has no lease, want %q", name, confirmedNext, free, tc.free)
				}
			})
		}
	}
}

// TestAVoterNamesAllThatItHasConfirmed to a new leader, however long it took to confirm the old one.
func TestAVoterNamesAllThatItHasConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		voter, term := followers[0], leader.Term()
		time.Sleep(time.Second)
		asked, answer := time.Now(), make(chan bool, 1)
		go func() { answer <- voter.leases.confirm(term, leader.node, 0) }()
		g.stop(leader.node)
		for voter.Term() == term {
			time.Sleep(10 * time.Millisecond)
		}
		at, _ := voter.leases.confirmations.before(voter.Term())
		if yes := <-answer; !yes || at.Before(asked) {
			t.Errorf("the voter has confirmed the old leader (%t) after %v, and named %v to the new one", yes, asked, at)
		}
	})
}
