package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/samples"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// savedSum saves the cluster, and adds up the accounts in the backup. It also checks the chain.
func savedSum(ctx context.Context, cl *client.Client) (sum int64, err error) {
	numbers, err := workload.SavedNumbers(ctx, cl)
	if err != nil {
		return 0, err
	}
	for key, n := range numbers {
		if strings.HasPrefix(key, "account ") {
			sum += n
		}
	}
	return sum, workload.CheckChain(numbers)
}

// callBackup begins the calls with the steps of a backup, see shard/internal/peercall.
const callBackup = 30

// lagBackups delays each step of a backup at each node, so that the groups take it at different times.
func lagBackups(c *simcluster.Cluster, most time.Duration) {
	lag := func(request []byte) {
		if len(request) > 0 && request[0] == callBackup {
			time.Sleep(rand.N(most))
		}
	}
	c.Lag.Store(&lag)
}

// TestSimBackupsHaveTransactionsWhole: money moves between accounts in all groups, while nodes fail. The total is the same in each
// backup. If a backup has a write of a chain, it has all earlier ones.
func TestSimBackupsHaveTransactionsWhole(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(suite.FewSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) { saveUnderFaults(t, c, seed) })
		})
	}
}

func saveUnderFaults(t *testing.T, c *simcluster.Cluster, seed uint64) {
	const accounts = 16
	account := func(i int) string { return fmt.Sprint("account ", i) }
	for i := range accounts {
		if _, err := c.From("n1").Set(t.Context(), account(i), []byte("100")); err != nil {
			t.Fatal(err)
		}
	}
	end := time.Now().Add(time.Duration(suite.Often(suite.SimSeconds/3)) * time.Second)
	var movers sync.WaitGroup
	lagBackups(c, 100*time.Millisecond)
	c.SlowDisks(seed)
	movers.Go(func() {
		var writes workload.BackupChain
		for random := rand.New(rand.NewPCG(seed, 98)); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			if cl := c.FromAny(random); cl != nil {
				writes.Extend(context.Background(), cl)
			}
		}
	})
	moved := make([]int, 8)
	for i := range moved {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		movers.Go(func() {
			for time.Now().Before(end) {
				if cl := c.FromAny(random); cl != nil {
					ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
					from, to := random.IntN(accounts), random.IntN(accounts-1)
					if to >= from {
						to++
					}
					if _, err := cl.Txn(ctx, client.Txn{Then: []client.Op{client.AddOp(account(from), -1), client.AddOp(account(to), 1)}}); err == nil {
						moved[i]++
					} else if seed == 0 {
						t.Errorf("a transaction fails, though nothing but backups happens: %v", err)
					}
					cancel()
				}
				time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
			}
		})
	}
	random, down, backups := rand.New(rand.NewPCG(seed, 99)), "", 0
	for time.Now().Before(end) {
		if seed > 0 && random.IntN(3) == 0 {
			down = c.NextFault(random, down)
		}
		cl := c.FromAny(random)
		if cl == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		sum, err := savedSum(ctx, cl)
		cancel()
		switch {
		case err == nil && sum != 100*accounts:
			t.Errorf("the accounts of backup %d have %d, want %d", backups, sum, 100*accounts)
		case err == nil:
			backups++
		case !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknownOutcome) && !errors.Is(err, context.DeadlineExceeded):
			t.Error(err)
		}
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	movers.Wait()
	total := 0
	for _, n := range moved {
		total += n
	}
	t.Logf("%d backups beside %d transactions", backups, total)
	if seed == 0 && (backups < 5 || total < 100) {
		t.Error("that proves little")
	}
}

// TestSimBackupsEndOnAFullDisk: the node has a part of the copy, and deletes it. The next backup takes another replica.
func TestSimBackupsEndOnAFullDisk(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		cl := c.From("n1")
		for i := range 30 {
			if _, err := cl.Set(t.Context(), fmt.Sprint("key ", i), make([]byte, 100_000)); err != nil {
				t.Fatal(err)
			}
		}
		saved, err := direct.Of(cl).Save(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		full := c.Nodes[saved.Groups[0].Node]
		full.Store.SetFull(errors.New("disk full"))
		for last := false; err == nil && !last; {
			_, last, err = direct.Of(cl).ReadSaved(t.Context(), saved.Groups[0], 0)
		}
		if !errors.Is(err, client.ErrRefused) {
			t.Errorf("reading half a copy ends with %v", err)
		}
		if _, err := savedSum(t.Context(), cl); err != nil {
			t.Errorf("the next backup: %v", err)
		}
		if copies, err := full.Store.Copies(); err != nil || len(copies) > 0 {
			t.Errorf("%s has the copies %q, %v", full.ID, copies, err)
		}
		full.Store.SetFull(nil)
		c.CheckDigests()
	})
}

// TestSimABackupWaitsForNoOpenTransaction: its coordinator has died. One transaction was committed before, and one was not.
func TestSimABackupWaitsForNoOpenTransaction(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		m, part := c.ClusterMap(), c.Nodes["n1"].Caller.DoPart
		var keys [2][]string // of each group
		for i := 0; len(keys[0]) < 2 || len(keys[1]) < 2; i++ {
			key := fmt.Sprint("account ", i)
			group := m.GroupOf(testhash.Hash().SlotOf([]byte(key))) - 1
			keys[group] = append(keys[group], key)
		}
		for i, commits := range []bool{true, false} {
			home, other := []byte(keys[0][i]), []byte(keys[1][i])
			attempt := op.Attempt{ID: samples.TxnID(byte(i + 1)), Number: 1, Home: testhash.Hash().SlotOf(home), Deadline: time.Now().UnixMilli() + op.TxnPatience}
			res := part(t.Context(), txnop.Prepare{Attempt: attempt, Ops: []op.Op{op.Add{Key: other, Delta: 5}}}, nil)
			if res.Err == nil && commits {
				res = part(t.Context(), txnop.Decide{Attempt: attempt, Commit: true, Ops: []op.Op{op.Add{Key: home, Delta: -5}}, Participants: []uint16{testhash.Hash().SlotOf(other)}}, nil)
			}
			if res.Err != nil {
				t.Fatal(res.Err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got, err := workload.SavedNumbers(ctx, c.From("n2"))
		if want := (map[string]int64{keys[0][0]: -5, keys[1][0]: 5}); err != nil || !maps.Equal(got, want) {
			t.Errorf("the backup has %v, %v; want %v", got, err, want)
		}
	})
}

// TestSimBackupsBeginOnSlowDisks, two at a time, and no write fails meanwhile.
func TestSimBackupsBeginOnSlowDisks(t *testing.T) {
	simcluster.Run(t, 4, func(t *testing.T, c *simcluster.Cluster) {
		lagBackups(c, 100*time.Millisecond)
		slow := func(string) error { time.Sleep(150 * time.Millisecond); return nil }
		for _, s := range c.Nodes {
			s.Fault.Store(&slow)
		}
		var saving, writing sync.WaitGroup
		saved := make(chan struct{})
		for i, id := range []string{"n1", "n2"} {
			saving.Go(func() {
				for range 3 {
					ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
					if sum, err := savedSum(ctx, c.From(id)); err != nil || sum != 0 {
						t.Errorf("the accounts of a backup have %d, %v", sum, err)
					}
					cancel()
				}
			})
			writing.Go(func() {
				for n := 0; !isClosed(saved); n++ {
					from, to := fmt.Sprint("account ", i, n), fmt.Sprint("account ", i, -n-1)
					if _, err := c.From(id).Txn(context.Background(), client.Txn{Then: []client.Op{client.AddOp(from, -1), client.AddOp(to, 1)}}); err != nil {
						t.Error(err)
					}
				}
			})
		}
		saving.Wait()
		close(saved)
		writing.Wait()
	})
}

// TestSimWritesGoOnIfABackupStopsHalfway: its calls get stuck while the groups are paused.
func TestSimWritesGoOnIfABackupStopsHalfway(t *testing.T) {
	simcluster.Run(t, 3, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(10 * time.Second) // each node leads a group
		var calls atomic.Int64
		stop := func(request []byte) {
			if request[0] == callBackup && calls.Add(1) > 4 { // two other leaders have been probed and paused
				time.Sleep(3 * time.Second)
			}
		}
		c.Lag.Store(&stop)
		var saving sync.WaitGroup
		defer saving.Wait()
		saving.Go(func() {
			if res := c.At("n1", clusterop.Save{}, op.Local); !res.Err.Is(op.ErrUnavailable) {
				t.Errorf("the backup ends with %v, want %v", res.Err, op.ErrUnavailable)
			}
			time.Sleep(5 * time.Second)
			for id, s := range c.Nodes {
				if copies, _ := s.Store.Copies(); len(copies) > 0 {
					t.Errorf("%s keeps the copies %q", id, copies)
				}
			}
		})
		time.Sleep(100 * time.Millisecond)
		var ids simcluster.TxnIDs
		o := txnop.Txn{ID: ids.Next()}
		for _, g := range c.ClusterMap().Groups {
			o.Then = append(o.Then, op.Add{Key: workload.KeyOf(c.ClusterMap(), g.ID), Delta: 1})
		}
		if res := c.At("n2", o, op.Local); res.Err != nil { // in its first attempt
			t.Error(res.Err)
		}
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
