package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func wantOutput(c *livecluster.Cluster, text string, args ...string) {
	c.T.Helper()
	suite.Eventually(c.T, strings.Join(args, " "), func() error {
		out, said, _ := c.CommandLine().Run(nil, args...)
		if !strings.Contains(string(out)+said, text) {
			return fmt.Errorf("no %q in %s%s", text, out, said)
		}
		return nil
	})
}

func awaitRestorePoint(c *livecluster.Cluster) {
	suite.Eventually(c.T, "a restore point", func() error {
		_, stored, err := direct.Of(c.Client).RestorePoint(c.T.Context(), clusterop.RestorePoint{Reason: clusterop.PointRequested})
		if !stored {
			return errors.Join(err, errors.New("it is not stored"))
		}
		return nil
	})
}

// The power cut takes all nodes. Afterwards the archive has both the earlier keys and the later ones.
func TestACacheReturnsByItselfAndUndoBringsItsKeysBack(t *testing.T) {
	short.Skip(t)
	if *suite.LogFlag == "bolt" {
		t.Skip("that log always syncs, so a power cut takes nothing")
	}
	t.Parallel()
	for _, shape := range []struct{ nodes, groups int }{{1, 1}, {3, 2}} {
		t.Run(fmt.Sprint(shape.nodes, " nodes"), func(t *testing.T) {
			c := livecluster.Start(t, shape.nodes, "--cache", "--groups", fmt.Sprint(shape.groups), "--archive", t.TempDir())
			awaitUnsynced(c)
			for i := range 20 {
				c.Set(fmt.Sprint("page:", i), "before")
			}
			awaitRestorePoint(c)
			before := time.Now()
			awaitRestorePoint(c)
			for _, n := range c.Nodes {
				n.Kill()
				losePower(n)
			}
			for _, n := range c.Nodes {
				n.Start()
			}
			c.WaitReady()
			if _, err := c.Client.Get(t.Context(), "page:1"); !errors.Is(err, client.ErrNotFound) {
				t.Fatalf("after the power cut: %v, want a miss", err)
			}
			wantOutput(c, "group 1 was reset", "cluster", "events")
			suite.Eventually(t, "the log tells of it", func() error { return c.Nodes[0].LogHas("the group was reset") })
			c.Set("page:1", "after")
			awaitRestorePoint(c)
			after := time.Now()
			awaitRestorePoint(c)

			c.CommandLine().Want(nil, "undo", "page:", "--to", before.Format(time.RFC3339Nano), "--yes")
			for i := range 20 {
				c.Want(fmt.Sprint("page:", i), "before")
			}
			c.CommandLine().Want(nil, "undo", "page:", "--to", after.Format(time.RFC3339Nano), "--yes")
			c.Want("page:1", "after")
		})
	}
}

func TestACacheFitsItselfToItsVolume(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.New(t, 1, "--cache", "--maxmemory", "128mb")
	mountDisk(c.Nodes[0], 256)
	c.StartAll()
	wantOutput(c, "the volume of n1 has room for only 32", "doctor")
	value := make([]byte, 10_000)
	_, _ = rand.Read(value) // it never fails
	for batch := range 800 {
		var pairs []client.Pair
		for i := range 100 {
			pairs = append(pairs, client.Pair{Key: fmt.Sprint(batch, ":", i), Value: value})
		}
		results, err := c.Client.SetMany(t.Context(), pairs)
		if err != nil || results[0].Err != nil {
			t.Fatalf("after %d MB: %v", batch, err)
		}
	}
	if err := c.Nodes[0].LogHas("the volume is too small"); err != nil {
		t.Error(err)
	}
}

func TestAClusterBecomesACacheOnlyAfterAConfirmation(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 1)
	c.CommandLine().Want([]byte("job"), "queue", "push", "mails", "job")
	node := c.Nodes[0]
	node.Stop()
	plain := node.Args
	node.Args = append(slices.Clone(plain), "--cache")
	node.Refuse("--cache applies only to a new cluster")
	node.Args = plain
	node.Start()
	wantOutput(c, "has data that is never evicted", "cluster", "config", "set", "on-data-loss", "reset")
	wantOutput(c, "wait", "cluster", "config", "get", "on-data-loss")
	c.CommandLine().Want(nil, "cluster", "config", "set", "on-data-loss", "reset", "--yes")
	wantOutput(c, "a reset would take them", "doctor")
}
