package budget

import (
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
)

func TestAPurposeDecidesWhatARequestEvicts(t *testing.T) {
	t.Parallel()
	const limit, working = 48 * mib, 20 * mib
	for name, c := range map[string]struct {
		purpose      Purpose
		others, asks int // bytes
		state        string
		evicts       int64 // without the margin
	}{
		"a read uses the working memory":           {Reading, 0, 60 * mib, granted, 0},
		"a read never evicts":                      {Reading, 0, 80 * mib, tooLarge, 0},
		"a script uses the working memory":         {Computing, 0, 60 * mib, granted, 0},
		"a script evicts what it lacks by itself":  {Computing, 0, 80 * mib, granted, 12 * mib},
		"a script evicts nothing for other people": {Computing, 40 * mib, 40 * mib, waits, 0},
		"an upload evicts nothing for them either": {Holding, 40 * mib, 40 * mib, waits, 0},
		"an upload evicts what it lacks by itself": {Holding, 0, 60 * mib, granted, 12 * mib},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := withRoom(limit, Room{Evictable: 200 * mib, Working: working})
				other := b.Open(nil)
				ask(other, c.others).want(t, "another request", granted)
				a := b.Open(nil)
				a.SetPurpose(c.purpose)
				r := ask(a, c.asks)
				r.want(t, "the request", c.state)
				if evicted := b.room().Spare; evicted < c.evicts || evicted > c.evicts+min(c.evicts, margin(limit)) {
					t.Errorf("%d MiB were evicted, want %d", evicted/mib, c.evicts/mib)
				}
				other.Close()
				if c.state == waits {
					r.want(t, "after the other request", granted)
				}
			})
		})
	}
}
