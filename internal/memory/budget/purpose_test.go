package budget

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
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
		"a run uses the working memory":            {Computing, 0, 60 * mib, granted, 0},
		"a run never evicts":                       {Computing, 0, 80 * mib, tooLarge, 0},
		"a commit uses the working memory":         {Changing, 0, 60 * mib, granted, 0},
		"a commit evicts what it lacks by itself":  {Changing, 0, 80 * mib, granted, 12 * mib},
		"a commit evicts nothing for other people": {Changing, 40 * mib, 40 * mib, waits, 0},
		"an upload evicts nothing for them either": {Holding, 40 * mib, 40 * mib, waits, 0},
		"a value that can wait in a file does not": {Arriving, 0, 60 * mib, tooLarge, 0},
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

func TestADetachedRequestDoesNotWaitForItsOwnScript(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 200 * mib, Working: 80 * mib})
		scripts := b.Open(nil)
		scripts.Add(16 * mib)
		client := b.Open(func(string) {})
		client.SetPurpose(Changing)
		client.Detach(nil, nil, func() { ask(client, 120*mib).want(t, "the script", granted) })
		if evicted := b.room().Spare; evicted < 8*mib || evicted > 16*mib {
			t.Errorf("%d MiB were evicted, want 8 and the margin", evicted/mib)
		}
	})
}

func TestARequestIsNotClosedForTheMemoryOfItsScript(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 200 * mib, Working: 80 * mib})
		client := b.Open(func(reason string) { t.Errorf("the connection is closed: %s", reason) })
		defer client.Close()
		client.Add(mib)
		client.SetPurpose(Computing)
		ask(client, 126*mib).want(t, "the script", granted)
		scripts := b.Open(nil)
		defer scripts.Close()
		scripts.Add(16 * mib)
		time.Sleep(3 * reviewPeriod)
	})
}

func TestNothingIsEvictedForTheWorkingMemoryOfOthers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const limit = 48 * mib
		b := withRoom(limit, Room{Evictable: 200 * mib, Working: 80 * mib})
		reader := b.Open(nil)
		reader.SetPurpose(Computing)
		ask(reader, 120*mib).want(t, "a long read", granted)
		for _, size := range []int{2 * mib, 2 * mib, 4 * mib} {
			writer := b.Open(nil)
			writer.SetPurpose(Storing)
			ask(writer, size)
			defer writer.Close()
		}
		time.Sleep(3 * reviewPeriod)
		if loan := b.Loan().Bytes; loan > 0 || b.room().Spare > 0 {
			t.Errorf("the loan is %d MiB, and %d were evicted", loan/mib, b.room().Spare/mib)
		}
		reader.Close()
	})
}

func TestAShortValueWaitsInsteadOfEvictingADeficit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 200 * mib, Deficit: 18 * mib})
		subscriber := b.Open(nil)
		subscriber.Add(47 * mib)
		writer := b.Open(nil)
		writer.SetPurpose(Storing)
		r := ask(writer, 4*mib)
		r.want(t, "beside a subscriber", waits)
		if evicted := b.room().Spare; evicted > 0 {
			t.Errorf("%d MiB were evicted beyond the deficit", evicted/mib)
		}
		subscriber.Close()
		r.want(t, "after the subscriber", granted)
	})
}
