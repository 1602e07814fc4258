package archive

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
)

// TestSimRestoresAreOneInstant: backup after backup is restored, while nodes fail. Each has its number in all records, in all groups. Once a
// reader has seen a number, nobody reads a lower one, and nobody ever reads the number of a restore that was given up.
func TestSimRestoresAreOneInstant(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(suite.FewSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) { restoreUnderFaults(t, c, seed) })
		})
	}
}

const restoredKeys = 24

func restoredKey(i int) string { return fmt.Sprint("restored ", i) }

func restoreUnderFaults(t *testing.T, c *simcluster.Cluster, seed uint64) {
	for i := range restoredKeys {
		if _, err := c.From("n1").Set(t.Context(), restoredKey(i), []byte("0")); err != nil {
			t.Fatal(err)
		}
	}
	var seen, reads atomic.Int64
	var givenUp sync.Map // numbers of restores
	end := time.Now().Add(time.Duration(suite.Often(suite.SimSeconds/3)) * time.Second)
	var readers sync.WaitGroup
	for i := range 6 {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		readers.Go(func() {
			for time.Now().Before(end) {
				if cl := c.FromAny(random); cl != nil {
					ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
					least, key := seen.Load(), restoredKey(random.IntN(restoredKeys))
					if rec, err := cl.Get(ctx, key); err == nil {
						n, _ := strconv.ParseInt(string(rec.Bytes), 10, 64)
						if _, wrong := givenUp.Load(n); wrong || n < least {
							t.Errorf("%s has the records of backup %d after those of %d; given up: %v", key, n, least, wrong)
						}
						for last := seen.Load(); n > last && !seen.CompareAndSwap(last, n); last = seen.Load() {
						}
						reads.Add(1)
					} else if errors.Is(err, client.ErrNotFound) {
						t.Errorf("%s is missing", key)
					}
					cancel()
				}
				time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
			}
		})
	}
	random, down, done := rand.New(rand.NewPCG(seed, 99)), "", 0
	for number := int64(1); time.Now().Before(end); number++ {
		if seed > 0 && random.IntN(3) == 0 {
			down = c.NextFault(random, down)
		}
		if cl := c.FromAny(random); cl != nil {
			switch err := restoreNumber(cl, number, random.IntN(5) == 0); {
			case err == nil:
				done++
			case errors.Is(err, client.ErrRefused):
				givenUp.Store(number, true)
			}
		}
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	readers.Wait()
	t.Logf("%d restores beside %d reads", done, reads.Load())
	if seed == 0 && (done < 5 || reads.Load() < 100) {
		t.Error("that proves little")
	}
	time.Sleep(3 * time.Minute) // a client may have left a restore open
	c.Split(len(c.ClusterMap().Groups) + 1)
	c.CheckDigests()
}

// restoreNumber restores a backup that has the number in all records, or leaves that when all records are there.
func restoreNumber(cl *client.Client, number int64, leaves bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	id, err := direct.Of(cl).BeginRestore(ctx)
	for i := 0; i < restoredKeys && err == nil; i++ {
		r := op.Adopted{Key: []byte(restoredKey(i)), Record: op.Record{Value: strconv.AppendInt(nil, number, 10), Version: 1}}
		err = direct.Of(cl).Refill(ctx, groupop.Refill{Restore: id, Adopt: groupop.Adopt{OnSlot: testhash.Hash().SlotOf(r.Key), Records: []op.Adopted{r}}})
	}
	if err != nil || leaves {
		return errors.Join(client.ErrRefused, err)
	}
	return direct.Of(cl).EndRestore(ctx, clusterop.Restore{ID: id, Done: true})
}

// TestSimRestoresOnFullDisksChangeNothing.
func TestSimRestoresOnFullDisksChangeNothing(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		cl := c.From("n1")
		wantOld := func(when string) {
			t.Helper()
			for i := range restoredKeys {
				if rec, err := cl.Get(t.Context(), restoredKey(i)); err != nil || string(rec.Bytes) != "old" {
					t.Errorf("%s, %s is %q, %v", when, restoredKey(i), rec.Bytes, err)
				}
			}
		}
		for i := range restoredKeys {
			c.Do(op.Set{Key: []byte(restoredKey(i)), Value: []byte("old")}, op.Local)
		}
		for _, s := range c.Nodes {
			s.Store.SetFull(errors.New("disk full"))
		}
		if err := restoreNumber(cl, 1, false); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("the restore ends with %v", err)
		}
		wantOld("with full disks")
		for _, s := range c.Nodes {
			s.Store.SetFull(nil)
		}
		time.Sleep(3 * time.Minute) // until the restore is given up
		wantOld("later")
		c.CheckDigests()
	})
}

// TestSimAbandonedRestoresEndWhateverTheClocksSay: the first leader's clock was an hour ahead, so the group's time is ahead for long. A group that
// stopped serving for a restore serves again nevertheless.
func TestSimAbandonedRestoresEndWhateverTheClocksSay(t *testing.T) {
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		var wrong atomic.Int64 // ms; not while n1 may be the first leader
		c.Nodes["n1"].Clock = func() int64 { return time.Now().UnixMilli() + wrong.Load() }
		c.Form()
		c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local)
		wrong.Store(time.Hour.Milliseconds())
		c.Do(op.Set{Key: []byte("k")}, op.Local)
		c.Do(clusterop.Transfer{Group: 1, To: "n2"}, op.Local)
		id := uint64(c.Do(clusterop.Restore{}, op.Local).Number)
		if res, err := c.From("n2").Get(t.Context(), "k"); err != nil || id == 0 {
			t.Fatal(res, err, id)
		}
		c.Suspend(id, 0)
		if res := c.At("n2", op.Get{Key: []byte("k")}, op.Local); res.Err == nil {
			t.Error("the group serves")
		}
		time.Sleep(15 * time.Second)
		if _, err := c.From("n2").Set(t.Context(), "k", nil); err != nil {
			t.Errorf("the group does not serve: %v", err)
		}
	})
}

// TestSimAbandonedRestoresEndWhileLeadersChange: a new leader does not begin to wait again.
func TestSimAbandonedRestoresEndWhileLeadersChange(t *testing.T) {
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Form()
		c.Suspend(uint64(c.Do(clusterop.Restore{}, op.Local).Number), 0)
		if res := c.At(c.Leader(1), op.Get{Key: []byte("k")}, op.Local); res.Err == nil {
			t.Fatal("the group serves")
		}
		for _, to := range c.Without(c.Leader(1)) {
			time.Sleep(2 * time.Second)
			c.Do(clusterop.Transfer{Group: 1, To: to}, op.Local)
		}
		time.Sleep(2 * time.Second)
		if res := c.At(c.Leader(1), op.Get{Key: []byte("k")}, op.Local); res.Err != nil {
			t.Errorf("the group does not serve: %v", res.Err)
		}
	})
}
