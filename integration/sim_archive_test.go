package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/internal/testkit/memstore"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/internal/transfer/archive"
	"github.com/ringraft/ringraft/internal/transfer/archiver"
	"github.com/ringraft/ringraft/internal/transfer/objectstore"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// archivedCluster takes snapshots often, so its logs would soon lack what the archive needs.
type archivedCluster struct {
	*simCluster
	journal
	store *memstore.Store
	cfg   archiver.Config
}

// archiveIn is the configuration of a node that was started with --archive.
func archiveIn(store *memstore.Store) archiver.Config {
	open := func(string) (objectstore.Store, error) { return store, nil }
	return archiver.Config{Open: open, Flags: placement.Archive{Location: "/archive"}}
}

func newArchiver(node *shard.Config, cfg archiver.Config) *archiver.Archiver {
	cfg.Node = node.ID
	cfg.Logger = node.Logger
	return archiver.New(cfg)
}

func newArchivedCluster(t *testing.T, nodes, groups int) *archivedCluster {
	c := &archivedCluster{simCluster: newUnformedCluster(t, nodes, groups), store: memstore.New(nil)}
	c.cfg = archiveIn(c.store)
	c.tune = func(node *shard.Config) {
		node.Archiver = newArchiver(node, c.cfg)
		node.SnapshotAfter = 40
		node.SnapshotInterval = 3 * time.Second
	}
	return c
}

// simulateArchive leaves it to the scenario to form the cluster.
func simulateArchive(t *testing.T, groups int, scenario func(*testing.T, *archivedCluster)) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) { scenario(t, newArchivedCluster(t, 3, groups)) })
}

func storeDown(context.Context) error { return errors.New("the store is down") }

func storeSlow(delay time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		tasks.Pause(ctx, delay)
		return nil
	}
}

func (c *archivedCluster) work() (stop func()) { return c.run(1, time.Second, c.fromAny) }

// totals adds up the nodes' statuses.
func (c *archivedCluster) totals() (sum op.ArchiveStatus) {
	for id, n := range c.nodes {
		if n.node == nil {
			continue
		}
		s := c.statusOf(id).Archive
		sum.Problem += s.Problem
		sum.Gaps += s.Gaps
		sum.Uploaded += s.Uploaded
		sum.Newest = max(sum.Newest, s.Newest)
	}
	return sum
}

// TestSimArchivedStatesAreInstants while nodes, the network, disks and the store fail, groups split, and the archive is pruned.
func TestSimArchivedStatesAreInstants(t *testing.T) {
	t.Parallel()
	simulateSeeds(t, 2, func(t *testing.T, seed uint64) (total *tally) {
		inFakeTime(t, func(t *testing.T) { total = archiveUnderFaults(t, seed) })
		return total
	})
}

func archiveUnderFaults(t *testing.T, seed uint64) *tally {
	c := newArchivedCluster(t, 3, 1)
	c.cfg.Flags.MaxBytes = 2 << 20 // for frequent bases
	if seed%2 == 0 {
		c.cfg.Flags.KeepMillis = time.Minute.Milliseconds()
	}
	c.fabric.SetDelay(2 * time.Millisecond)
	nemesis := newSimNemesis(c.simCluster, newDice(seed, 0), 10*time.Millisecond)
	nemesis.agreed = true
	c.form()
	nemesis.open()
	stop := c.run(seed, 200*time.Millisecond, c.fromAny)
	faults := []func(context.Context) error{nil, nil, storeSlow(50 * time.Millisecond), storeSlow(3 * time.Second), storeDown}
	for turn := range uint64(30) {
		nemesis.random.turn(turn)
		c.store.SetFault(faults[nemesis.random.IntN(len(faults))])
		if turn == 10 {
			nemesis.heal()
			c.waitReady()
			c.divide("n1")
		}
		for range 3 {
			time.Sleep(time.Duration(nemesis.random.IntN(1000)) * time.Millisecond)
			node := c.nodes[nemesis.any()]
			nemesis.storms.Go(func() { node.ask(op.Request{Op: op.RestorePoint{Reason: op.PointRequested}}) })
		}
		nemesis.strike()
	}
	c.store.SetFault(nil)
	nemesis.recover(t)
	stop()
	time.Sleep(45 * time.Second)
	if problem := c.totals().Problem; problem != "" {
		t.Errorf("all is healed, but: %s", problem)
	}
	c.stop()
	c.checkArchive(t, c.store, 50, 50*time.Millisecond)
	state, _ := archivedState(t, c.store, archive.When{})
	if err := c.allows(state, time.Now(), time.Now()); err != nil {
		t.Errorf("the latest state: %v", err)
	}
	return nemesis.service.tally
}

// TestSimArchiveBoundsTheLossOfAllNodes looks at the store at many moments, also during failovers.
func TestSimArchiveBoundsTheLossOfAllNodes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for groups, most := range map[int]time.Duration{1: 5 * time.Second, 3: time.Minute} {
		t.Run(fmt.Sprint(groups, " groups"), func(t *testing.T) {
			simulateArchive(t, groups, func(t *testing.T, c *archivedCluster) {
				c.store.SetFault(storeSlow(200 * time.Millisecond))
				c.form()
				stop := c.work()
				time.Sleep(5 * time.Second)
				left := map[time.Time]*memstore.Store{}
				for i := range 30 {
					time.Sleep(most / 13)
					left[time.Now()] = memstore.New(c.store.Objects())
					if i == 9 {
						c.halt(c.leader(1))
					}
				}
				stop()
				for lost, store := range left {
					state, _ := archivedState(t, store, archive.When{})
					if err := c.allows(state, lost.Add(-most), lost); err != nil {
						t.Errorf("after a loss at %v: %v", lost, err)
					}
				}
			})
		})
	}
}

// smallDisk has no room for more log than a snapshot leaves.
type smallDisk struct{ shard.Store }

func (smallDisk) Free() (int64, bool) { return 100 << 20, true }

// TestSimArchiveCatchesUpAfterAnOutage: the leader dies meanwhile. Only a lack of disk space leaves a gap.
func TestSimArchiveCatchesUpAfterAnOutage(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for gaps := range 2 {
		t.Run(fmt.Sprint(gaps, " gaps"), func(t *testing.T) {
			simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
				for _, n := range c.nodes {
					if gaps > 0 {
						n.wrap = func(s shard.Store) shard.Store { return smallDisk{s} }
					}
				}
				c.form()
				time.Sleep(3 * time.Second)
				c.store.SetFault(storeDown)
				stop := c.work()
				time.Sleep(30 * time.Second)
				stop()
				if problem := c.totals().Problem; !strings.Contains(problem, "is down") || c.acknowledged() != len(c.writes) {
					t.Errorf("%d of %d writes are done, and the problem is %q", c.acknowledged(), len(c.writes), problem)
				}
				c.halt(c.leader(1))
				c.store.SetFault(nil)
				time.Sleep(35 * time.Second)
				spans, totals := verifiedSpans(t, c.store), c.totals()
				if len(spans) != gaps+1 || totals.Gaps != int64(gaps) || totals.Problem != "" {
					t.Errorf("got %v and %+v", spans, totals)
				}
				c.checkArchive(t, c.store, 10, time.Millisecond)
				if gaps > 0 {
					c.stop()
					for _, m := range c.init {
						c.restart(m.ID)
					}
					time.Sleep(10 * time.Second)
					c.wantHealth(shard.Degraded, "the archive has a gap before")
				}
			})
		})
	}
}

func TestSimArchiveOfAnIdleClusterHardlyGrows(t *testing.T) {
	simulateArchive(t, 2, func(t *testing.T, c *archivedCluster) {
		c.form()
		time.Sleep(time.Minute)
		before, objects := c.totals().Uploaded, len(c.store.Objects())
		time.Sleep(3 * time.Minute)
		bytes, objects := c.totals().Uploaded-before, len(c.store.Objects())-objects
		if bytes > 2000 || objects > 6 {
			t.Errorf("three minutes have added %d bytes in %d objects", bytes, objects)
		}
		for id := range c.nodes {
			if age := time.Since(time.UnixMilli(c.statusOf(id).Archive.Newest)); age > 40*time.Second {
				t.Errorf("%s knows a restore point of %v ago", id, age)
			}
		}
	})
}

func TestSimArchiveThatWasEmptiedFillsAgain(t *testing.T) {
	simulateArchive(t, 2, func(t *testing.T, c *archivedCluster) {
		c.form()
		stop := c.work()
		time.Sleep(15 * time.Second)
		if err := c.store.Delete(t.Context(), slices.Collect(maps.Keys(c.store.Objects()))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		stop()
		time.Sleep(time.Minute)
		c.checkArchive(t, c.store, 2, time.Millisecond)
	})
}

func TestSimArchiveThatNodesDoNotShareIsReported(t *testing.T) {
	simulateArchive(t, 3, func(t *testing.T, c *archivedCluster) {
		c.tune = func(node *shard.Config) {
			node.Archiver = newArchiver(node, archiveIn(memstore.New(nil)))
		}
		c.form()
		time.Sleep(40 * time.Second)
		if s := c.totals(); !strings.Contains(s.Problem, "must share a directory") || s.Newest != 0 {
			t.Errorf("got %+v", s)
		}
	})
}

// TestSimArchiveKeepsWhatARecoveryLoses in the old timeline.
func TestSimArchiveKeepsWhatARecoveryLoses(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newArchivedCluster(t, 5, 2)
		c.form()
		time.Sleep(10 * time.Second)
		m := c.clusterMap()
		replicas, key := m.Groups[0].Replicas, keyOf(m, 1)
		left := replicas[2].Node
		c.do(op.Set{Key: key, Value: []byte("kept")}, op.Local)
		time.Sleep(time.Second)
		c.halt(left)
		c.do(op.Set{Key: key, Value: []byte("lost")}, op.Local)
		before := c.do(op.RestorePoint{Reason: op.PointRequested}, op.Local).Number
		c.halt(replicas[0].Node)
		c.halt(replicas[1].Node)
		c.restart(left)
		time.Sleep(5 * time.Second)
		c.do(op.Recover{Group: 1, Node: left}, op.Local)
		time.Sleep(5 * time.Second)
		c.restart(replicas[0].Node)
		c.restart(replicas[1].Node)
		time.Sleep(40 * time.Second)
		verifiedSpans(t, c.store)
		for when, want := range map[archive.When]string{{Time: before}: "lost", {}: "kept"} {
			if state, _ := archivedState(t, c.store, when); state[string(key)] != want {
				t.Errorf("%+v: got %q, want %q", when, state[string(key)], want)
			}
		}
	})
}

func TestSimArchiveFollowsAKeyThroughSplits(t *testing.T) {
	simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
		c.form()
		time.Sleep(2 * time.Second)
		keys := strings.Fields("a b c d e f")
		for groups := 1; groups <= 3; groups++ {
			c.split(groups)
			for _, key := range keys {
				c.do(op.Set{Key: []byte(key), Value: fmt.Append(nil, groups)}, op.Local)
			}
		}
		time.Sleep(35 * time.Second)
		for _, key := range keys {
			got := ""
			err := readArchive(t, c.store).History(t.Context(), []byte(key), archive.When{Time: 1}, func(change archive.Change) error {
				got += " " + change.Event
				if change.Content != nil {
					got += "=" + string(change.Content.Value)
				}
				return nil
			})
			if want := " absent set=1 set=2 set=3"; got != want || err != nil {
				t.Errorf("%s: got%s, %v; want%s", key, got, err, want)
			}
		}
	})
}

// TestSimArchiveBeginsWithARollingUpgrade, and continues when the feature level rises.
func TestSimArchiveBeginsWithARollingUpgrade(t *testing.T) {
	simulateArchive(t, 2, func(t *testing.T, c *archivedCluster) {
		withArchive := c.tune
		c.tune = func(node *shard.Config) { node.Features.Newest = op.DensePages }
		c.form()
		stop := c.work()
		c.tune = withArchive
		for _, m := range c.init {
			c.halt(m.ID)
			c.restart(m.ID)
			time.Sleep(5 * time.Second)
		}
		c.do(op.Upgrade{}, op.Local)
		time.Sleep(5 * time.Second)
		stop()
		c.do(op.RestorePoint{Reason: op.PointRequested}, op.Local)
		c.checkArchive(t, c.store, 10, 10*time.Millisecond)
		if s := c.totals(); s.Problem != "" || s.Gaps != 0 || time.Since(time.UnixMilli(s.Newest)) > 3*time.Second {
			t.Errorf("got %+v", s)
		}
	})
}
