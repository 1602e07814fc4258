package data

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/shard"
)

// These tests break the path between a Go client and a leader, while the nodes reach each other. Clients have their default options.

var brokenPaths = map[string]simcluster.PathFault{
	"cut":                  simcluster.Cut,
	"requests are dropped": {DropsRequests: true},
	"answers are dropped":  {DropsAnswers: true},
	"refused":              {Refuses: true},
}

// gatherLeaders lets one node lead all groups, and returns a key of each group.
func gatherLeaders(c *simcluster.Cluster, leader string) (keys []string) {
	m := c.ClusterMap()
	for _, g := range m.Groups {
		c.Do(clusterop.Transfer{Group: g.ID, To: leader}, op.Local)
		keys = append(keys, string(workload.KeyOf(m, g.ID)))
	}
	c.WaitReady()
	return keys
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func wantCounter(t *testing.T, c *simcluster.Cluster, key string, want int64) {
	t.Helper()
	got := string(c.Do(op.Get{Key: []byte(key)}, op.Linearizable).Value)
	if got != strconv.FormatInt(want, 10) {
		t.Errorf("%s = %s after %d additions", key, got, want)
	}
}

// TestSimAdditionsCountOnceOnABrokenPath: no call fails, no sum occurs twice, and requests that arrive after the repair change nothing.
func TestSimAdditionsCountOnceOnABrokenPath(t *testing.T) {
	t.Parallel()
	faults := map[string]simcluster.PathFault{
		"flaps":           {DropsRequests: true, DropsAnswers: true, Down: 3 * time.Second, Up: time.Second},
		"answers flicker": {DropsAnswers: true, Down: 700 * time.Millisecond, Up: 100 * time.Millisecond},
		"loss and delay":  {Loss: 0.2, Delay: 35 * time.Millisecond},
	}
	for name, fault := range brokenPaths {
		faults[name] = fault
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
				keys := gatherLeaders(c, "n1")
				host := c.NewClientHost()
				for id := range c.Nodes {
					host.Break(id, simcluster.PathFault{Delay: 5 * time.Millisecond}) // so the fault meets requests on their way
				}
				cl := host.Connect(client.Config{})
				end := time.Now().Add(10 * time.Second)
				var sums sync.Map
				var singles, pairs atomic.Int64
				var writers sync.WaitGroup
				for range 4 {
					writers.Go(func() {
						for ; time.Now().Before(end); time.Sleep(30 * time.Millisecond) {
							sum, err := cl.Add(t.Context(), "single", 1)
							_, twice := sums.LoadOrStore(sum, true)
							if err != nil || twice {
								t.Errorf("add: %d, %v", sum, err)
								return
							}
							singles.Add(1)
						}
					})
				}
				writers.Go(func() {
					for ; time.Now().Before(end); time.Sleep(30 * time.Millisecond) {
						_, err := cl.Txn(t.Context(), client.Txn{Then: []client.Op{client.AddOp(keys[0], 1), client.AddOp(keys[1], 1)}})
						if err != nil {
							t.Errorf("transaction: %v", err)
							return
						}
						pairs.Add(1)
					}
				})
				time.Sleep(time.Second + 7*time.Millisecond)
				host.Break("n1", fault)
				before := singles.Load()
				writers.Wait()
				if during := singles.Load() - before; during < 50 {
					t.Errorf("only %d additions during the fault", during)
				}
				host.Heal("n1")
				time.Sleep(2 * time.Second)
				wantCounter(t, c, "single", singles.Load())
				wantCounter(t, c, keys[0], pairs.Load())
				wantCounter(t, c, keys[1], pairs.Load())
			})
		})
	}
}

// callsOfLeaders are the kinds of calls that need a leader. keys belong to different groups.
var callsOfLeaders = map[string]func(t *testing.T, cl *client.Client, keys []string){
	"write and reads": func(t *testing.T, cl *client.Client, keys []string) {
		for _, level := range []client.Level{client.Session, client.Linearizable, client.Fresh} {
			version := must(cl.Set(t.Context(), keys[0], []byte("1")))(t)
			if got := must(cl.Get(t.Context(), keys[0], client.At(level)))(t); got.Version != version {
				t.Errorf("a read at level %v has version %d, want %d", level, got.Version, version)
			}
		}
		must(0, cl.EndSessions(t.Context()))(t)
	},
	"linearizable read": func(t *testing.T, cl *client.Client, keys []string) {
		must(cl.Exists(t.Context(), keys[0], client.At(client.Linearizable)))(t)
	},
	"transaction over groups": func(t *testing.T, cl *client.Client, keys []string) {
		must(cl.Txn(t.Context(), client.Txn{Then: []client.Op{client.AddOp(keys[0], 1), client.AddOp(keys[1], 1)}}))(t)
	},
	"lock and fenced write": func(t *testing.T, cl *client.Client, keys []string) {
		lock := must(cl.Lock(t.Context(), "lock"))(t)
		must(cl.Under(lock).Set(t.Context(), keys[1], []byte("1")))(t)
		must(0, lock.Unlock(t.Context()))(t)
	},
	"queue": func(t *testing.T, cl *client.Client, _ []string) {
		q := queue.New(cl, "jobs")
		must(q.Push(t.Context(), queue.Job{Body: []byte("job")}))(t)
		if claimed := must(q.ClaimWithin(t.Context(), 10, time.Hour, "worker", time.Second))(t); len(claimed) != 1 {
			t.Errorf("claimed %d jobs, want 1", len(claimed))
		}
	},
	"cluster operation": func(t *testing.T, cl *client.Client, _ []string) {
		must(0, direct.Of(cl).SetConfig(t.Context(), "max-bytes", "1GiB"))(t)
	},
}

// TestSimEachCallGoesAroundABrokenPath: each is the first call of its client after the break, or of a new client.
func TestSimEachCallGoesAroundABrokenPath(t *testing.T) {
	t.Parallel()
	for name, fault := range brokenPaths {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
				keys := gatherLeaders(c, "n1")
				host := c.NewClientHost()
				for _, call := range callsOfLeaders {
					host.Heal("n1")
					old := host.Connect(client.Config{})
					call(t, old, keys)
					host.Break("n1", fault)
					call(t, old, keys)
					begun := time.Now()
					call(t, host.Connect(client.Config{}), keys)
					if took := time.Since(begun); took > time.Second {
						t.Errorf("a new client took %v", took)
					}
				}
				if leader := c.Leader(c.ClusterMap().Groups[0].ID); leader != "n1" {
					t.Errorf("%s leads, so the test proves nothing", leader)
				}
			})
		})
	}
}

func TestSimWaitsMoveAwayFromABrokenPath(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		gatherLeaders(c, "n1")
		host := c.NewClientHost()
		cl, other := host.Connect(client.Config{}), c.From("n2") // it has only a connection to n1, so it waits there
		held := must(other.Lock(t.Context(), "lock"))(t)
		var waits sync.WaitGroup
		waits.Go(func() {
			if _, err := cl.Acquire(t.Context(), "lock", client.LockWait(time.Minute)); err != nil {
				t.Errorf("lock: %v", err)
			}
		})
		waits.Go(func() {
			claimed, err := queue.New(cl, "jobs").ClaimWithin(t.Context(), 1, time.Minute, "worker", time.Minute)
			if len(claimed) != 1 {
				t.Errorf("claimed %d jobs, %v; want 1", len(claimed), err)
			}
		})
		waits.Go(func() {
			events, _, err := cl.WatchBatch(t.Context(), "watched", 1, time.Minute)
			if len(events) != 1 {
				t.Errorf("watched %d events, %v; want 1", len(events), err)
			}
		})
		time.Sleep(100 * time.Millisecond)
		host.Break("n1", simcluster.Cut)
		begun := time.Now()
		must(0, held.Unlock(t.Context()))(t)
		must(queue.New(other, "jobs").Push(t.Context(), queue.Job{}))(t)
		must(other.Set(t.Context(), "watched", nil))(t)
		waits.Wait()
		if took := time.Since(begun); took > 4*time.Second {
			t.Errorf("the waits ended after %v", took)
		}
	})
}

// trail records the nodes that a client has sent writes to.
type trail struct {
	mu    sync.Mutex
	nodes []string
}

func (tr *trail) trace(_ context.Context, r client.Request) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.nodes = append(tr.nodes, r.Node)
}

// write makes n writes, which must not wait, and returns the nodes that were asked.
func (tr *trail) write(t *testing.T, cl *client.Client, n int) []string {
	t.Helper()
	tr.nodes = nil
	for range n {
		begun := time.Now()
		must(cl.Add(t.Context(), "counter", 1))(t)
		if took := time.Since(begun); took > 50*time.Millisecond {
			t.Errorf("a write took %v", took)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return tr.nodes
}

func TestSimDetoursEndByThemselves(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		gatherLeaders(c, "n1")
		host := c.NewClientHost()
		var tr trail
		cl := host.Connect(client.Config{Trace: tr.trace})
		wantDirect := func(when, leader string) {
			t.Helper()
			tr.write(t, cl, 20)
			if got := tr.write(t, cl, 20); !slices.Equal(got, slices.Repeat([]string{leader}, 20)) {
				t.Errorf("%s, 20 writes asked %v, want only %s", when, got, leader)
			}
		}
		wantDetour := func() {
			t.Helper()
			host.Break("n1", simcluster.Cut)
			must(cl.Add(t.Context(), "counter", 1))(t)
			if got := tr.write(t, cl, 100); len(got) > 130 {
				t.Errorf("100 writes took %d attempts: %v", len(got), got)
			}
		}
		wantDirect("at first", "n1")
		wantDetour()
		host.Heal("n1")
		wantDirect("after the repair", "n1")
		wantDetour()
		gatherLeaders(c, "n2")
		wantDirect("after a handover", "n2")
		gatherLeaders(c, "n1")
		wantDetour()
		gatherLeaders(c, "n3")
		wantDirect("after another handover", "n3")
	})
}

func TestSimANodeWithoutAReplicaRelays(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 1)
		host := c.NewClientHost()
		cl := host.Connect(client.Config{})
		for _, r := range c.ClusterMap().Groups[0].Replicas {
			host.Break(r.Node, simcluster.PathFault{Refuses: true})
		}
		version := must(cl.Set(t.Context(), "key", nil))(t)
		for _, level := range []client.Level{client.Local, client.Session, client.Bounded(time.Second), client.Linearizable, client.Fresh} {
			if got := must(cl.Get(t.Context(), "key", client.At(level)))(t); got.Version != version {
				t.Errorf("a read at level %v has version %d, want %d", level, got.Version, version)
			}
		}
	})
}

func TestSimRelayedWritesKeepTheUsersRights(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		gatherLeaders(c, "n1")
		admin := access.Account{Name: "ops", Secrets: []access.Secret{access.KeepSecret("secret")}, Rights: access.Rights{May: access.Admin}}
		app := access.Account{Name: "app", Secrets: admin.Secrets, Rights: access.Rights{Grants: []access.Grant{{Prefix: "app:", Read: true, Write: true}}}}
		c.Do(clusterop.SetUser{Account: admin}, op.Local)
		c.Do(clusterop.SetUser{Account: app}, op.Local)
		host := c.NewClientHost()
		host.Break("n1", simcluster.Cut)
		cl := host.Connect(client.Config{User: "app", Secret: "secret"})
		must(cl.Set(t.Context(), "app:key", nil))(t)
		if _, err := cl.Set(t.Context(), "other:key", nil); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("a write of another's key: %v, want %v", err, client.ErrForbidden)
		}
		foreign := c.Do(op.OpenSession{TTL: op.MinSessionTTL, Owner: op.OwnerAt("user ops")}, op.Local)
		res := c.Ask("n2", op.Request{Relay: true, Owner: op.OwnerAt("user app"), Session: uint64(foreign.Number), Sequence: 1, Op: op.Set{Key: []byte("app:key")}})
		if !res.Err.Is(op.ErrForbidden) {
			t.Errorf("a write in another's session: %v, want %v", res.Err, op.ErrForbidden)
		}
	})
}

// TestSimRelayingAtTheOldestLevel: the leader may be too old to check who owns a session, so only users with all rights are relayed.
func TestSimRelayingAtTheOldestLevel(t *testing.T) {
	simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
		c.Tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Newest: compat.Oldest} }
		c.Form()
		gatherLeaders(c, "n1")
		for owner, want := range map[uint64]op.Next{0: op.AskNobody, op.OwnerAt("user app"): op.AskElsewhere} {
			key := fmt.Append(nil, owner)
			res := c.Ask("n2", op.Request{Relay: true, Owner: owner, Op: op.Set{Key: key}})
			stored := c.Do(op.Get{Key: key}, op.Linearizable).Found
			if res.Err.Next() != want || stored != (owner == 0) {
				t.Errorf("owner %d: %v, and stored is %v", owner, res.Err, stored)
			}
		}
	})
}
