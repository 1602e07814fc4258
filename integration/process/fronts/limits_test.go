package fronts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
)

// TestLargestValuesPassThroughEverything: client, leader, log, peers, a node that comes
// later, and a restart of all nodes after a power cut.
func TestLargestValuesPassThroughEverything(t *testing.T) {
	t.Parallel()
	if suite.Race {
		t.Skip("under the race detector nodes that share two cores take longer for an entry so large than a leader's lease lasts; the simulation of the same is not skipped")
	}
	suite.OnlyLong(t, "TestSimLargestWritesReachEveryReplica does the same in fake time")
	if *suite.LogFlag == "bolt" {
		t.Skip("bolt may take longer for an entry so large than a leader's lease lasts")
	}
	c := livecluster.Start(t, 3, "--groups", "1")
	writes, want := workload.LargestWrites()
	late := c.Others(c.Leader(1))[0]
	set := writes[0].(op.Set)
	suite.Eventually(t, "a new cluster takes the largest value", func() error { return c.SetUntilDone(t.Context(), string(set.Key), set.Value) })
	late.Stop()
	for _, o := range writes[1:] {
		setPairs(c, o.(op.MSet).Pairs)
	}
	for name, value := range writeLargestAtOnce(c, 2) {
		want[name] = value
	}
	for _, o := range workload.OverLimit() {
		wantRefused(c, o)
	}
	deleteLongKeys(c)
	late.Start()
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
	wantLargest(c, want)

	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
	wantLargest(c, want)
	wantLargestOnTheCommandLine(c, want)
}

// setPairs writes pairs that are the caller's alone until the write is acknowledged: on
// a slow machine an entry so large can cost a leader its term.
func setPairs(c *livecluster.Cluster, pairs []op.Pair) {
	c.T.Helper()
	var list []client.Pair
	for _, p := range pairs {
		list = append(list, client.Pair{Key: string(p.Key), Value: p.Value})
	}
	suite.Eventually(c.T, fmt.Sprintf("%d pairs are set", len(pairs)), func() error {
		ctx, cancel := context.WithTimeout(c.T.Context(), suite.Timeout)
		defer cancel()
		_, err := c.Client.SetMany(ctx, list)
		if errors.Is(err, client.ErrRefused) {
			c.T.Fatal(err)
		}
		return err
	})
}

// writeLargestAtOnce has count callers write a value each at the same time.
func writeLargestAtOnce(c *livecluster.Cluster, count int) map[string][]byte {
	values := map[string][]byte{}
	for i := range count {
		values[fmt.Sprintf("at once %d", i)] = bytes.Repeat([]byte{byte(i)}, op.MaxValueLimit)
	}
	var wg sync.WaitGroup
	for key, value := range values {
		wg.Go(func() {
			if err := c.SetUntilDone(c.T.Context(), key, value); err != nil {
				c.T.Errorf("%s: %v", key, err)
			}
		})
	}
	wg.Wait()
	return values
}

// deleteLongKeys removes as many keys as one operation can name, each as long as can be.
func deleteLongKeys(c *livecluster.Cluster) {
	c.T.Helper()
	keys := make([]string, op.MaxKeys)
	for i := range keys {
		keys[i] = fmt.Sprintf("%0*d", op.MaxKey, i)
	}
	if err := c.SetUntilDone(c.T.Context(), keys[0], []byte("v")); err != nil {
		c.T.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(c.T.Context(), suite.Timeout)
	defer cancel()
	results, err := c.Client.DeleteMany(ctx, keys)
	if err != nil || !results[0].Existed || results[1].Existed {
		c.T.Errorf("delete of %d long keys: the first existed %v, the second %v, %v", len(keys), results[0].Existed, results[1].Existed, err)
	}
}

// wantRefused sends an operation past the client's own checks.
func wantRefused(c *livecluster.Cluster, o op.Op) {
	c.T.Helper()
	suite.Eventually(c.T, fmt.Sprintf("%s over the limit is refused", o.Code()), func() error {
		conn := c.ConnectTo(c.Leader(1))
		res, err := conn.Do(c.T.Context(), &op.Request{Op: o})
		if err == nil && res.Err != nil {
			err = res.Err
		}
		return wantErrRefused(err)
	})
}

func wantErrRefused(err error) error {
	if errors.Is(err, op.ErrRefused) {
		return nil
	}
	return fmt.Errorf("%v, want it refused", err)
}

// wantLargest fails the test unless each node holds the values, the cluster gives them
// in one call, and a scan passes over all of them.
func wantLargest(c *livecluster.Cluster, want map[string][]byte) {
	c.T.Helper()
	for _, n := range c.Nodes {
		conn := c.ConnectTo(n)
		for key, value := range want {
			res, err := conn.Do(c.T.Context(), &op.Request{Op: op.Get{Key: []byte(key)}})
			if err != nil || !bytes.Equal(res.Value, value) {
				c.T.Fatalf("%s: %.30s has %d bytes (%v, %v), want %d", n.ID, key, len(res.Value), res.Err, err, len(value))
			}
		}
	}
	ctx, cancel := context.WithTimeout(c.T.Context(), suite.Timeout)
	defer cancel()
	results, err := c.Client.GetMany(ctx, slices.Sorted(maps.Keys(want)), client.At(client.Linearizable))
	if err != nil {
		c.T.Fatal(err)
	}
	for _, r := range results {
		if !bytes.Equal(r.Value.Bytes, want[r.Key]) {
			c.T.Errorf("%.30s has %d bytes among many, want %d", r.Key, len(r.Value.Bytes), len(want[r.Key]))
		}
	}
	found := 0
	for e, err := range c.Client.Scan(ctx, "", client.WithValues()) {
		if err != nil {
			c.T.Fatalf("scan after %d keys: %v", found, err)
		}
		if bytes.Equal(e.Bytes, want[e.Key]) {
			found++
		}
	}
	if found != len(want) {
		c.T.Errorf("a scan found %d of %d values", found, len(want))
	}
}

func wantLargestOnTheCommandLine(c *livecluster.Cluster, want map[string][]byte) {
	c.T.Helper()
	ringraft := c.CommandLine()
	const key = "at once 0"
	file := filepath.Join(c.T.TempDir(), "value")
	if err := os.WriteFile(file, want[key], 0o600); err != nil {
		c.T.Fatal(err)
	}
	ringraft.Want(nil, "set", "from a file", "--value-file", file, "--timeout", "1m")
	if got := ringraft.Want(nil, "get", "from a file", "--timeout", "1m"); !bytes.Equal(got, want[key]) {
		c.T.Errorf("get prints %d bytes, want %d", len(got), len(want[key]))
	}
	tooLarge := append(bytes.Clone(want[key]), 0)
	if _, messages, code := ringraft.Run(tooLarge, "set", "k", "-"); code != 2 {
		c.T.Errorf("a value over the largest limit: exit code %d, %s; want 2", code, messages)
	}
	exported := ringraft.Want(nil, "export", "--timeout", "1m")
	if lines := bytes.Count(exported, []byte("\n")); lines < len(want) {
		c.T.Errorf("export prints %d lines, want at least %d", lines, len(want))
	}
}
