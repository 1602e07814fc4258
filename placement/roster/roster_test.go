package roster

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var nodes = []string{"n1", "n2", "n3"}

// network has three rosters, and one group. A call takes up to 20 ms.
type network struct {
	t *testing.T

	mu      sync.Mutex
	random  *rand.Rand
	rosters map[string]*Roster
	stops   map[string]context.CancelFunc
	terms   map[string]uint64 // in which a node believes that it leads
	down    string
	lossy   bool
	keys    int64
	calls   int
}

func onNetwork(t *testing.T, scenario func(*testing.T, *network)) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{
			t: t, random: rand.New(rand.NewPCG(1, 2)),
			rosters: map[string]*Roster{}, stops: map[string]context.CancelFunc{}, terms: map[string]uint64{"n1": 5},
		}
		n.locked(func() {
			for _, id := range nodes {
				n.startLocked(id)
			}
		})
		time.Sleep(5 * time.Second)
		scenario(t, n)
	})
}

func (n *network) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func (n *network) startLocked(id string) {
	ctx, stop := context.WithCancel(n.t.Context())
	n.stops[id] = stop
	n.rosters[id] = New(ctx, Config{
		Self:       id,
		Others:     func() []string { return slices.DeleteFunc(slices.Clone(nodes), func(s string) bool { return s == id }) },
		UntilRound: func() time.Duration { return time.Second },
		Probes:     func() []Probe { return nil },
		Reachable: func(node string) (up bool) {
			n.locked(func() { up = n.down != node && n.down != id })
			return up
		},
		Describe: func() (m Member, claims []Claim) {
			n.locked(func() {
				if n.terms[id] > 0 {
					claims = []Claim{{Group: 1, Term: n.terms[id], Node: id}}
				}
			})
			return Member{Redis: id + ":6379"}, claims
		},
		Measure: func() (figures []Figures) {
			n.locked(func() { figures = []Figures{{Progress: Progress{Group: 1}, Keys: n.keys}} })
			return figures
		},
		Exchange: func(ctx context.Context, node string, own Card) (Card, error) {
			if err := n.travel(ctx); err != nil {
				return Card{}, err
			}
			var receiver *Roster
			n.locked(func() {
				receiver = n.rosters[node]
				n.calls++
			})
			reply := receiver.Handle(id, own)
			return reply, n.travel(ctx)
		},
	})
	go n.rosters[id].Run()
}

func (n *network) travel(ctx context.Context) (err error) {
	var delay time.Duration
	n.locked(func() {
		delay = time.Duration(n.random.IntN(10_000)) * time.Microsecond
		if n.lossy && n.random.IntN(3) == 0 {
			err = errors.New("lost")
		}
	})
	select {
	case <-time.After(delay):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *network) wantSilence(during func()) {
	n.t.Helper()
	n.locked(func() { n.calls = 0 })
	during()
	time.Sleep(time.Minute)
	n.locked(func() {
		if n.calls > 0 {
			n.t.Errorf("%d calls, want none", n.calls)
		}
	})
}

func TestViewsAgreeAfterLossesAndRestarts(t *testing.T) {
	onNetwork(t, func(t *testing.T, n *network) {
		term := uint64(5)
		for range 200 {
			var leader string
			for range 5 {
				n.locked(func() {
					n.lossy = true
					term++
					leader = nodes[n.random.IntN(3)]
					n.terms[leader] = term
					if id := nodes[n.random.IntN(3)]; id != leader {
						delete(n.terms, id)
						n.stops[id]()
						n.startLocked(id)
					}
					n.rosters[leader].Notify()
				})
				time.Sleep(7 * time.Millisecond)
			}
			n.locked(func() { n.lossy = false })
			time.Sleep(3 * time.Second)
			for id, r := range n.rosters {
				if v := r.View(); v.Leaders[1] != (Leader{Node: leader, Term: term}) || len(v.Members) != 3 {
					t.Fatalf("%s knows %+v, want the leader %s in term %d", id, v, leader, term)
				}
			}
		}
		n.wantSilence(func() {})
	})
}

func TestASilentLeaderBecomesAFormerOne(t *testing.T) {
	onNetwork(t, func(t *testing.T, n *network) {
		r := n.rosters["n3"]
		_, reign := r.Leader(1)
		n.locked(func() { n.down = "n1" })
		<-reign.Done()
		if got := r.View().Leaders[1]; got != (Leader{Node: "n1", Term: 5, Former: true}) {
			t.Errorf("the leader is %+v, want n1 as a former one", got)
		}
		_, vacancy := r.Leader(1)
		n.locked(func() { n.terms["n2"] = 2 }) // after a recovery
		<-vacancy.Done()
		if got := r.View().Leader(1); got != "n2" {
			t.Errorf("the leader is %q, want n2", got)
		}
	})
}

func TestFiguresTravelOnlyWhileSomebodyAsks(t *testing.T) {
	onNetwork(t, func(t *testing.T, n *network) {
		write := func() { n.locked(func() { n.keys++ }) }
		wantKeys := func(want int64) {
			if got := n.rosters["n3"].Figures(t.Context(), []uint64{1})[1].Keys; got != want {
				t.Errorf("%d keys, want %d", got, want)
			}
		}
		n.wantSilence(write)
		wantKeys(1)
		write()
		time.Sleep(2 * time.Second)
		n.wantSilence(func() { wantKeys(2) })
		time.Sleep(interestTime)
		n.wantSilence(write)
		wantKeys(3)
	})
}

func TestManyListenersTakeTurns(t *testing.T) {
	var others []string
	for i := range 4 * maxUpdates {
		others = append(others, strconv.Itoa(i))
	}
	var keys int64
	listener := Card{Start: 1, Listens: true}
	r := New(t.Context(), Config{
		Self: "leader", Others: func() []string { return others }, Reachable: func(string) bool { return true },
		Describe: func() (Member, []Claim) { return Member{}, nil },
		Probes:   func() []Probe { return nil },
		Measure:  func() []Figures { return []Figures{{Keys: keys}} },
		Exchange: func(context.Context, string, Card) (Card, error) { return listener, nil },
	})
	for _, node := range others {
		r.Handle(node, listener)
	}
	for _, node := range others { // the first replies named only the nodes that had called by then
		r.Handle(node, listener)
	}
	calls := map[string]int{}
	for range 8 {
		keys++
		for node, card := range r.round() {
			r.exchange(node, card)
			calls[node]++
		}
	}
	for _, node := range others {
		if calls[node] != 2 {
			t.Errorf("node %s got %d calls in 8 rounds, want 2", node, calls[node])
		}
	}
}
