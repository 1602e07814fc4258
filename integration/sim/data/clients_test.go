package data

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// simulateClients runs simulations in which clients of all nodes act while all goes wrong that can. finish then looks at what they have left, and
// returns how much was done, and how much was refused. With an even seed, clocks jump. Then leases may end early, and agreed is false.
func simulateClients(t *testing.T, prepare func(t *testing.T) (acts []workload.ClientAct, finish func(cl *client.Client, agreed bool) (did, failed int))) {
	t.Parallel()
	simcluster.RunSeeds(t, suite.FewSeeds, func(t *testing.T, seed uint64) *workload.Tally {
		var n *simcluster.Nemesis
		simcluster.InFakeTime(t, func(t *testing.T) {
			c := simcluster.NewUnformed(t, 3, 4)
			n = simcluster.NewNemesis(c, workload.NewDice(seed, 0), 0)
			n.Agreed = seed%2 == 1
			c.Form()
			n.Open()
			acts, finish := prepare(t)
			var inside []func(random *rand.Rand, _ string)
			for _, act := range acts {
				inside = append(inside, func(random *rand.Rand, _ string) {
					if cl := c.FromAny(random); cl != nil {
						act(cl, random)
					}
				})
			}
			end := time.Now().Add(time.Duration(suite.Often(suite.SimSeconds)) * time.Second / 3) // these are busier than those who wait for locks
			awaitDivided := c.DivideAll()
			stop := keepBusy(seed, inside)
			defer stop()
			for time.Now().Before(end) {
				time.Sleep(time.Duration(n.Random.IntN(1500)) * time.Millisecond)
				n.Strike()
			}
			n.Recover(t)
			awaitDivided()
			stop()
			n.AwaitRenewed()
			n.Service.Tally.Operations[workload.Done], n.Service.Tally.Operations[workload.Refused] = finish(c.From(c.Init[0].ID), n.Agreed)
			c.CheckDigests()
		})
		return n.Service.Tally
	})
}

// TestSimEveryJobIsDoneOnce: workers are paused for longer than their leases and die, while nodes fail. The effects of each job happen
// once, or the job is dead; and those with the same order key are done in their order.
func TestSimEveryJobIsDoneOnce(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]workload.ClientAct, func(*client.Client, bool) (int, int)) {
		l := workload.NewJobLedger(t, 3, 3)
		return []workload.ClientAct{l.Push, l.Work}, func(cl *client.Client, agreed bool) (int, int) {
			jobs := l.Finish(cl, agreed)
			return jobs, l.Late
		}
	})
}

// TestSimNoEventIsLost: nodes fail, and consumers hang, fail and stop. Each event is delivered, and none before those that its key had earlier
// were handled.
func TestSimNoEventIsLost(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]workload.ClientAct, func(*client.Client, bool) (int, int)) {
		w := workload.NewOutboxWatch(t, 12)
		return []workload.ClientAct{w.Emit, w.Consume}, func(cl *client.Client, _ bool) (int, int) { return w.Check(cl), 0 }
	})
}

// TestSimSagasEndWholeOrUndone: nodes fail, workers are slow and stop, answers of a partner get lost, and people undo sagas. Each saga ends whole
// or undone, and no effect happens twice.
func TestSimSagasEndWholeOrUndone(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]workload.ClientAct, func(*client.Client, bool) (int, int)) {
		l := workload.NewSagaLedger(t)
		return []workload.ClientAct{l.Start, l.Work, l.Undo}, func(cl *client.Client, _ bool) (int, int) { return l.Finish(cl), 0 }
	})
}
