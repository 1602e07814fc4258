package waiting

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/caller"
)

// A push can serve the blocked clients of its own node in its own commit. The pusher's transaction claims a waiter, and runs the waiter's
// command. The claim lasts until the commit has an outcome. A waiter must withdraw before it takes something by itself, and before it leaves.

// Taker runs the command of a blocked client on one of its keys, in another client's transaction.
type Taker func(t *exec.Tx, key []byte) Taking

// Taking is the result of a [Taker]. Only Taken leaves changes in the transaction.
type Taking int

const (
	Taken    Taking = iota
	Empty           // the key has nothing for this kind of client
	Declined        // the client must try by itself
)

// handOff is the state of a waiter's hand-off. The lock of the queues guards it.
type handOff struct {
	take    Taker
	seen    *caller.Seen
	offered bool
	claim   chan struct{} // closed at the end of the claim; nil: there is none
	served  bool
	unknown *op.Error // the outcome of the commit that has served it, unless that is known to have succeeded
}

// Offer lets pushers serve the client, until it withdraws. seen gets their commit.
func (w *Waiter) Offer(take Taker, seen *caller.Seen) {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	w.handOff.take = take
	w.handOff.seen = seen
	w.handOff.offered = true
}

// Withdraw ends the offer, and waits for the commit that has claimed the client, if there is one. Served is final after it.
func (w *Waiter) Withdraw() {
	w.all.mu.Lock()
	w.handOff.offered = false
	claim := w.handOff.claim
	w.all.mu.Unlock()
	if claim != nil {
		<-claim
	}
}

// Served reports whether a pusher has run the client's command. unknown is set if that commit may have failed.
func (w *Waiter) Served() (served bool, unknown *op.Error) {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	return w.handOff.served, w.handOff.unknown
}

// KeepWaiting forgets a hand-off with an unknown outcome.
func (w *Waiter) KeepWaiting() {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	w.handOff = handOff{}
}

// Offered reports whether a push to key can serve a client in its own commit.
func (a *Queues) Offered(key []byte) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.byKey[string(key)], func(q *queue) bool {
		return slices.ContainsFunc(q.waiters, func(w *Waiter) bool { return w.handOff.offered })
	})
}

// HandOff serves the clients that wait for the collections which the running unit has written. It returns how many that were, and the keys
// at which further clients must try by themselves, see [Queues.Serve].
func (a *Queues) HandOff(t *exec.Tx) (served int, unserved [][]byte) {
	for {
		before := served
		unserved = nil
		for _, key := range t.WriteSet().Collections() {
			n, complete := a.handOffKey(t, key)
			served += n
			if !complete {
				unserved = append(unserved, key)
			}
		}
		if served == before { // otherwise a BLMOVE may have pushed to another key
			return served, unserved
		}
	}
}

func (a *Queues) handOffKey(t *exec.Tx, key []byte) (served int, complete bool) {
	a.mu.Lock()
	queues := slices.Clone(a.byKey[string(key)])
	a.mu.Unlock()
	complete = len(a.others.nodesAt(key)) == 0
	for _, q := range queues {
		last := a.handOffFirst(t, q)
		for last == Taken {
			served++
			last = a.handOffFirst(t, q)
		}
		complete = complete && last == Empty
	}
	return served, complete
}

// handOffFirst serves the client that has waited longest.
func (a *Queues) handOffFirst(t *exec.Tx, q *queue) Taking {
	if t.Err() != nil || !t.Exists(q.key) {
		return Empty
	}
	w, offer := a.claimFirst(q)
	if w == nil {
		return Empty
	}
	if !offer.offered {
		return Declined
	}
	taking := offer.take(t, q.key)
	if taking == Taken {
		t.AddGuest(offer.seen, w.endCommit)
	} else {
		w.endClaim(false, nil)
	}
	return taking
}

// claimFirst returns the first client that no commit has taken along, and claims it if it is offered.
func (a *Queues) claimFirst(q *queue) (*Waiter, handOff) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range q.waiters {
		if w.handOff.claim != nil || w.handOff.served {
			continue
		}
		if w.handOff.offered {
			w.handOff.claim = make(chan struct{})
		}
		return w, w.handOff
	}
	return nil, handOff{}
}

func (w *Waiter) endCommit(err *op.Error) {
	if err != nil && !err.Is(op.ErrUnknownOutcome) {
		w.endClaim(false, nil)
		return
	}
	w.endClaim(true, err)
	w.Wake()
}

func (w *Waiter) endClaim(served bool, unknown *op.Error) {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	close(w.handOff.claim)
	w.handOff.claim = nil
	w.handOff.served = served
	w.handOff.unknown = unknown
}
