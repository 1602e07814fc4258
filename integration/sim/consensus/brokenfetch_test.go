package consensus

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestSimAWitnessContinuesABrokenFetch(t *testing.T) {
	simulateWitness(t, func(t *testing.T, c *simcluster.Cluster) {
		const witness, state = simcluster.Witness, 2 << 20
		fetch := func() clusterop.SnapshotTransfer {
			for _, x := range c.StatusOf(witness).Snapshots {
				return x
			}
			return clusterop.SnapshotTransfer{}
		}
		await := func(what string, holds func() bool) {
			t.Helper()
			for begun := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
				if time.Since(begun) > time.Minute {
					t.Fatalf("it does not happen that %s: %+v", what, fetch())
				}
			}
		}
		random := rand.NewChaCha8([32]byte{})
		for i := range 16 {
			value := make([]byte, state/16)
			_, _ = random.Read(value)
			c.Do(op.Set{Key: fmt.Append(nil, "large", i), Value: value}, op.Local)
		}
		c.Fabric.SetNodeDelay(witness, 50*time.Millisecond)
		for i := 0; fetch().Size < state || fetch().Sent == 0; i++ {
			if i > 100*simcluster.FewEntries {
				t.Fatal("the witness fetches no snapshot")
			}
			c.Do(op.Set{Key: []byte("small"), Value: fmt.Append(nil, i)}, op.Local)
			time.Sleep(20 * time.Millisecond)
		}
		for range 2 {
			c.Fabric.Isolate(witness)
			c.Fabric.Reset(witness, fetch().From)
			time.Sleep(40 * time.Second)
			broken := fetch()
			if !broken.Interrupted || broken.Sent == 0 || broken.To != witness || broken.Group != 1 {
				t.Fatalf("the witness reports %+v", broken)
			}
			c.Fabric.HealAll()
			await("the link is back", func() bool { return !fetch().Interrupted })
			if now := fetch(); now.Sent <= broken.Sent || now.From != broken.From {
				t.Fatalf("%+v follows %+v", now, broken)
			}
		}
		await("the snapshot is stored", func() bool { return c.ReplicaStatus(witness, 1).SnapshotBytes >= state })
		checkColdFiles(c)
	})
}
