package integration

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/memstore"
	"github.com/ringraft/ringraft/internal/transfer/archive"
	"github.com/ringraft/ringraft/internal/transfer/archiver"
	"github.com/ringraft/ringraft/internal/transfer/objectstore"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// storeAt is a store that knows its location.
type storeAt struct {
	*memstore.Store
	location string
}

func (s storeAt) String() string { return s.location }

// formWithoutFlags starts nodes that know no location. find returns the store that a node sees at one.
func (c *archivedCluster) formWithoutFlags(find func(node, location string) (*memstore.Store, error)) {
	c.t.Helper()
	tune := c.tune
	c.tune = func(node *shard.Config) {
		tune(node)
		node.Archiver = newArchiver(node, archiver.Config{Open: func(location string) (objectstore.Store, error) {
			store, err := find(node.ID, location)
			return storeAt{store, location}, err
		}})
	}
	c.form()
}

func setArchive(location string) op.SetConfig {
	return op.SetConfig{Name: placement.ArchiveSetting, Value: location}
}

// wantLatest checks that a store alone has all acknowledged writes.
func (c *archivedCluster) wantLatest(store *memstore.Store) {
	c.t.Helper()
	verifiedSpans(c.t, store)
	state, _ := archivedState(c.t, store, archive.When{})
	if err := c.allows(state, time.Now(), time.Now()); err != nil {
		c.t.Error(err)
	}
}

func TestSimTheArchiveIsTurnedOnMovedAndTurnedOff(t *testing.T) {
	t.Parallel()
	for name, groups := range map[string]int{"one group": 1, "three groups": 3} {
		t.Run(name, func(t *testing.T) {
			simulateArchive(t, groups, func(t *testing.T, c *archivedCluster) {
				stores := map[string]*memstore.Store{"/first": memstore.New(nil), "/second": memstore.New(nil)}
				c.formWithoutFlags(func(_, location string) (*memstore.Store, error) { return stores[location], nil })
				stop := c.work()
				time.Sleep(15 * time.Second)
				c.do(setArchive("/first"), op.Local)
				time.Sleep(15 * time.Second)
				c.halt("n3") // it misses the move
				time.Sleep(5 * time.Second)
				c.do(setArchive("/second"), op.Local)
				time.Sleep(time.Second)
				first := stores["/first"].Objects()
				c.restart("n3")
				time.Sleep(15 * time.Second)
				stop()
				c.restartAll()
				time.Sleep(35 * time.Second)
				c.wantHealth(shard.Healthy, "")
				c.wantLatest(stores["/second"])
				verifiedSpans(t, stores["/first"])

				c.do(op.Set{Key: []byte("last"), Value: []byte("x")}, op.Local)
				c.do(setArchive(placement.NoArchive), op.Local)
				time.Sleep(time.Second)
				second := stores["/second"].Objects()
				if state, _ := archivedState(t, stores["/second"], archive.When{}); state["last"] != "x" {
					t.Error("the archive lacks the last write before it was turned off")
				}
				c.writeKeys(200)
				time.Sleep(35 * time.Second)
				c.wantHealth(shard.Healthy, "")
				for id := range c.nodes {
					if status := c.statusOf(id).Archive; status != nil {
						t.Errorf("%s still archives: %+v", id, status)
					}
				}
				if len(stores["/first"].Objects()) != len(first) || len(stores["/second"].Objects()) != len(second) {
					t.Error("a location has changed after the cluster had left it")
				}

				c.do(setArchive("/first"), op.Local)
				time.Sleep(35 * time.Second)
				if state, _ := archivedState(t, stores["/first"], archive.When{}); state["last"] != "x" || state["k199"] != "199" {
					t.Error("the first location lacks what was written while the cluster was away")
				}
			})
		})
	}
}

// TestSimTheArchiveMovesToAnOldCopy, away from a store that hangs. The copy has the same ID, but fewer segments.
func TestSimTheArchiveMovesToAnOldCopy(t *testing.T) {
	simulateArchive(t, 2, func(t *testing.T, c *archivedCluster) {
		copied := memstore.New(nil)
		stores := map[string]*memstore.Store{"/first": c.store, "/copy": copied}
		c.formWithoutFlags(func(_, location string) (*memstore.Store, error) { return stores[location], nil })
		c.do(setArchive("/first"), op.Local)
		stop := c.work()
		time.Sleep(10 * time.Second)
		for name, content := range c.store.Objects() {
			if err := copied.Put(t.Context(), name, content); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(15 * time.Second)
		mounted := make(chan struct{})
		defer close(mounted)
		c.store.SetFault(func(context.Context) error {
			<-mounted
			return nil
		})
		time.Sleep(12 * time.Second)
		c.do(setArchive("/copy"), op.Local)
		time.Sleep(5 * time.Second)
		stop()
		time.Sleep(35 * time.Second)
		c.wantLatest(copied)
	})
}

func TestSimALocationThatANodeCannotUseIsRefused(t *testing.T) {
	simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
		down, locked := memstore.New(nil), memstore.New(nil)
		down.SetFault(storeDown)
		c.formWithoutFlags(func(node, location string) (*memstore.Store, error) {
			switch {
			case location == "/down":
				return down, nil
			case location == "/unshared":
				return memstore.New(nil), nil
			case location == "/locked" && node == "n3":
				return nil, errors.New("no credentials")
			case location == "/locked":
				return locked, nil
			}
			return c.store, nil
		})
		c.do(setArchive("/good"), op.Local)
		for location, want := range map[string]string{"/down": "the store is down", "/unshared": "mount the same directory", "/locked": "n3: no credentials"} {
			err := c.nodes["n1"].ask(op.Request{Op: setArchive(location)}).Err
			if !err.Is(op.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want a refusal with %q", location, err, want)
			}
		}
		if got := c.clusterMap().Archive.Location; got != "/good" || len(locked.Objects()) > 0 {
			t.Errorf("the location is %q, and a refused one has %d objects", got, len(locked.Objects()))
		}

		c.halt("n3")
		c.do(setArchive("/locked"), op.Local)
		c.restart("n3")
		time.Sleep(15 * time.Second)
		c.wantHealth(shard.Degraded, "fail on n3: reading the archive: no credentials")
	})
}

func TestSimASlowMoveOfTheArchiveUndoesNoLaterOne(t *testing.T) {
	simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
		stores := map[string]*memstore.Store{"/first": memstore.New(nil), "/second": memstore.New(nil), "/slow": memstore.New(nil)}
		var delayed atomic.Bool
		c.formWithoutFlags(func(_, location string) (*memstore.Store, error) {
			if location == "/slow" && !delayed.Load() {
				delayed.Store(true)
				time.Sleep(3 * time.Second)
			}
			return stores[location], nil
		})
		c.do(setArchive("/first"), op.Local)
		time.Sleep(5 * time.Second)
		slow := make(chan *op.Error, 1)
		go func() { slow <- c.nodes["n1"].ask(op.Request{Op: setArchive("/slow")}).Err }()
		time.Sleep(100 * time.Millisecond)
		c.do(setArchive("/second"), op.Local)
		c.do(setArchive("/first"), op.Local)
		err := <-slow
		if got := c.clusterMap().Archive.Location; got != "/first" || err == nil || !strings.Contains(err.Error(), "changed by another request") {
			t.Errorf("the location is %q, and the slow move ends with %v; want /first, and a refusal", got, err)
		}
	})
}

// TestSimAFlagWaitsForTheCredentialsOfAllNodes, as in a rolling restart that brings both.
func TestSimAFlagWaitsForTheCredentialsOfAllNodes(t *testing.T) {
	simulateArchive(t, 1, func(t *testing.T, c *archivedCluster) {
		c.tune = func(node *shard.Config) {
			cfg := archiver.Config{Open: func(string) (objectstore.Store, error) { return nil, errors.New("no credentials") }}
			if node.ID == "n1" {
				cfg.Flags.Location = "/archive"
				cfg.Open = func(location string) (objectstore.Store, error) { return storeAt{c.store, location}, nil }
			}
			node.Archiver = newArchiver(node, cfg)
		}
		c.form()
		err := c.nodes["n1"].ask(op.Request{Op: setArchive("/archive")}).Err
		if !err.Is(op.ErrRefused) || !strings.Contains(err.Error(), "n2: no credentials") {
			t.Errorf("got %v, want a refusal that names n2", err)
		}
	})
}

func TestSimOneMemberMakesANewClusterWaitForItsRestore(t *testing.T) {
	t.Parallel()
	for _, asking := range []string{"n1", "n2", "n3"} {
		t.Run(asking, func(t *testing.T) {
			unformed(t, func(t *testing.T, c *simCluster) {
				c.tune = func(node *shard.Config) { node.AwaitRestore = node.ID == asking }
				for _, started := range []<-chan error{c.startLater("n1"), c.startLater("n2"), c.startLater("n3")} {
					if err := <-started; err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(5 * time.Second)
				if !c.nodes["n1"].node.AwaitsRestore() {
					t.Error("the cluster serves clients")
				}
			})
		})
	}
}
