package login

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestVerifiersReachAllNodesAndEndWithTheirPassword(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var removed, healed atomic.Bool
		var fetched atomic.Int64
		nodes := map[string]*Exchange{}
		hashes := func() [][]byte {
			if removed.Load() {
				return nil
			}
			return [][]byte{rightSecret().Hash, []byte("nobody logs in with this")}
		}
		for _, self := range "abcdefghijkl" {
			nodes[string(self)] = NewExchange(ExchangeConfig{
				Verifiers: NewVerifiers(), Hashes: hashes,
				Others: func() []string { return slices.Sorted(maps.Keys(nodes)) },
				Call: func(_ context.Context, node string, m Message) []Entry {
					if !healed.Load() && (self == 'l' || node == "l") {
						return nil
					}
					entries := nodes[node].Handle(m)
					fetched.Add(int64(len(entries)))
					return entries
				},
			})
		}
		for _, x := range nodes {
			go x.Send(t.Context())
			go x.Fetch(t.Context())
		}
		wantHolders := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			got := 0
			for _, x := range nodes {
				if x.cfg.Verifiers.find(rightSecret().Hash) != nil {
					got++
				}
			}
			if got != want {
				t.Errorf("%d nodes have the verifier, want %d", got, want)
			}
		}
		wantHolders(time.Minute, 0)
		nodes["a"].cfg.Verifiers.Add(rightSecret())
		wantHolders(0, 11)
		healed.Store(true)
		wantHolders(maxRoundPause, 12)
		wantHolders(2*unusedLife, 12)
		if fetched.Load() > askedPerRound {
			t.Errorf("%d verifiers were fetched, want only those of one round", fetched.Load())
		}
		removed.Store(true)
		wantHolders(unusedLife, 0)
	})
}
