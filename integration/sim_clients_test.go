package integration

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

// clientAct is one thing that a client does, again and again.
type clientAct func(cl *client.Client, random *rand.Rand)

// failed reports whether a call has failed. The test fails, too, unless faults explain the error, or it is one of expected.
func failed(t *testing.T, err error, expected ...error) bool {
	t.Helper()
	expected = append(expected, client.ErrUnavailable, client.ErrUnknownOutcome, context.DeadlineExceeded, context.Canceled)
	if err != nil && !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		t.Errorf("unexpected error: %v", err)
	}
	return err != nil
}

// simulateClients runs simulations in which clients of all nodes act while all goes wrong that can. finish then looks at what they have left, and
// returns how much was done, and how much was refused. With an even seed, clocks jump. Then leases may end early, and agreed is false.
func simulateClients(t *testing.T, prepare func(t *testing.T) (acts []clientAct, finish func(cl *client.Client, agreed bool) (did, failed int))) {
	t.Parallel()
	simulateSeeds(t, fewSeeds, func(t *testing.T, seed uint64) *tally {
		var n *simNemesis
		inFakeTime(t, func(t *testing.T) {
			c := newUnformedCluster(t, 3, 4)
			n = newSimNemesis(c, newDice(seed, 0), 0)
			n.agreed = seed%2 == 1
			c.form()
			n.open()
			acts, finish := prepare(t)
			var inside []func(random *rand.Rand, _ string)
			for _, act := range acts {
				inside = append(inside, func(random *rand.Rand, _ string) {
					if cl := c.fromAny(random); cl != nil {
						act(cl, random)
					}
				})
			}
			end := time.Now().Add(time.Duration(often(seconds)) * time.Second / 3) // these are busier than those who wait for locks
			awaitDivided := c.divideAll()
			stop := keepBusy(seed, inside)
			defer stop()
			for time.Now().Before(end) {
				time.Sleep(time.Duration(n.random.IntN(1500)) * time.Millisecond)
				n.strike()
			}
			n.recover(t)
			awaitDivided()
			stop()
			n.awaitRenewed()
			n.service.tally.operations[done], n.service.tally.operations[refused] = finish(c.from(c.init[0].ID), n.agreed)
			c.checkDigests()
		})
		return n.service.tally
	})
}

// TestSimEveryJobIsDoneOnce: workers are paused for longer than their leases and die, while nodes fail. The effects of each job happen
// once, or the job is dead; and those with the same order key are done in their order.
func TestSimEveryJobIsDoneOnce(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]clientAct, func(*client.Client, bool) (int, int)) {
		l := newJobLedger(t, 3, 3)
		return []clientAct{l.push, l.work}, func(cl *client.Client, agreed bool) (int, int) {
			jobs := l.finish(cl, agreed)
			return jobs, l.late
		}
	})
}

// TestSimNoEventIsLost: nodes fail, and consumers hang, fail and stop. Each event is delivered, and none before those that its key had earlier
// were handled.
func TestSimNoEventIsLost(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]clientAct, func(*client.Client, bool) (int, int)) {
		w := newOutboxWatch(t, 12)
		return []clientAct{w.emit, w.consume}, func(cl *client.Client, _ bool) (int, int) { return w.check(cl), 0 }
	})
}

// TestSimSagasEndWholeOrUndone: nodes fail, workers are slow and stop, answers of a partner get lost, and people undo sagas. Each saga ends whole
// or undone, and no effect happens twice.
func TestSimSagasEndWholeOrUndone(t *testing.T) {
	short.Skip(t)
	simulateClients(t, func(t *testing.T) ([]clientAct, func(*client.Client, bool) (int, int)) {
		l := newSagaLedger(t)
		return []clientAct{l.start, l.work, l.undo}, func(cl *client.Client, _ bool) (int, int) { return l.finish(cl), 0 }
	})
}
