package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Records of 152 bytes: a key has about 13.
const (
	snapshotValue   = "139"
	snapshotClients = "256"
	snapshotLimit   = "16GiB" // of a group, so that nothing is evicted

	snapshotEvery  = time.Second // between orders to take one
	snapshotsWait  = 5 * time.Minute
	snapshotSettle = 2 * time.Second // for the disk, and for a snapshot just ordered to begin
	snapshotsBound = 3 * time.Minute // for all groups of all nodes to finish one

	unfinishedEnd = ".tmp" // of a snapshot's name while it is written

	closedCase = snapshotClients + " clients"
	openCase   = closedCase + ", half the rate"
)

// startLarge starts a cluster that has room for many records.
func startLarge(ctx context.Context, l *lab, groups int) (*cluster, error) {
	c, err := startRingraft(groups, false)(ctx, l)
	if err == nil {
		err = c.tell(ctx, "cluster", "config", "set", "max-bytes", snapshotLimit)
	}
	return c, err
}

// startFilled starts a cluster with as many records as the flags say, with values of one size.
func startFilled(groups int, value string) func(context.Context, *lab) (*cluster, error) {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := startLarge(ctx, l, groups)
		if err != nil {
			return nil, err
		}
		_, err = c.load(ctx, time.Second, 0, append(records(c, value), "--op", "get", "--read", "local")...) // it puts the keys first
		return c, err
	}
}

func records(c *cluster, value string) []string {
	return []string{"--keys", strconv.Itoa(c.lab.entries), "--value-size", value}
}

func snapshotLoads() []measure {
	units := []string{p99 + " before", p99 + " beside", ratioOfP99, opsPerS + " before", opsPerS + " beside", "max ms beside", seconds, entries}
	return []measure{
		{closedCase, units, besideSnapshots},
		{openCase, append(slices.Clone(units), ofRate, answered), besideSnapshotsAtRate},
	}
}

// besideSnapshots compares the p99 of writes while all nodes write snapshots of all groups,
// all at once, with that of the same writes before.
func besideSnapshots(ctx context.Context, c *cluster) ([]reading, error) {
	return c.compareBesideSnapshots(ctx, 0)
}

// besideSnapshotsAtRate does the same with an open loop, at half of what a closed one makes.
func besideSnapshotsAtRate(ctx context.Context, c *cluster) ([]reading, error) {
	most, err := c.load(ctx, c.lab.duration, warmup, snapshotWrites(c)...)
	if err != nil {
		return nil, err
	}
	return c.compareBesideSnapshots(ctx, math.Max(1, math.Round(most.OpsPerS/2)))
}

func snapshotWrites(c *cluster) []string {
	return append(records(c, snapshotValue), "--op", "set", "--clients", snapshotClients)
}

// compareBesideSnapshots measures at a rate, 0 for a closed loop.
func (c *cluster) compareBesideSnapshots(ctx context.Context, rate float64) ([]reading, error) {
	if err := c.snapshotsWritten(ctx); err != nil {
		return nil, err
	}
	writes := snapshotWrites(c)
	if rate > 0 {
		writes = append(writes, "--rate", fmt.Sprintf("%.0f", rate))
	}
	before := c.snapshots()
	usual, err := c.load(ctx, c.lab.duration, warmup, writes...)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(before, c.snapshots()) {
		return nil, fmt.Errorf("a snapshot was taken of %d records by itself: measure for less time", c.lab.entries)
	}
	beside, err := c.loadBesideSnapshots(ctx, writes)
	readings := []reading{
		usual.read(p99+" before", usual.P99), beside.read(p99+" beside", beside.P99), beside.read(ratioOfP99, beside.P99/usual.P99),
		usual.read(opsPerS+" before", usual.OpsPerS), beside.read(opsPerS+" beside", beside.OpsPerS), beside.read("max ms beside", beside.Max),
		beside.read(seconds, beside.Seconds), beside.read(entries, float64(c.lab.entries)),
	}
	if rate > 0 {
		readings = append(readings, beside.read(ofRate, 100*min(usual.OpsPerS, beside.OpsPerS)/rate),
			beside.read(answered, min(usual.answered(), beside.answered())))
	}
	return readings, err
}

// loadBesideSnapshots puts the load on until every group of every node has finished a
// snapshot that began meanwhile.
func (c *cluster) loadBesideSnapshots(ctx context.Context, writes []string) (loadResult, error) {
	return c.loadDuring(ctx, 2*snapshotsBound, func(ctx context.Context) error {
		before := c.snapshots()
		return orderSnapshots(ctx, c.lab.duration, c.orderSnapshots, func() []string { return c.withoutSnapshot(before) })
	}, writes...)
}

// orderSnapshots orders some again and again, for so long and until none is missing: a node
// begins none of a group while it writes the one before.
func orderSnapshots(ctx context.Context, least time.Duration, order func() error, missing func() []string) error {
	for start := time.Now(); ; {
		if err := order(); err != nil {
			return err
		}
		if !pause(ctx, snapshotEvery) {
			return context.Cause(ctx)
		}
		left, took := missing(), time.Since(start)
		switch {
		case len(left) == 0 && took >= least:
			return nil
		case took >= max(least, snapshotsBound):
			return fmt.Errorf("no snapshot was finished within %v by %s", took.Round(time.Second), strings.Join(left, ", "))
		}
	}
}

func (c *cluster) orderSnapshots() error {
	for _, n := range c.nodes {
		if err := n.signal(syscall.SIGUSR1); err != nil {
			return err
		}
	}
	return nil
}

// withoutSnapshot returns the replicas that have finished none but those that were there
// before, finished or not. The meta group, 0, takes none on demand.
func (c *cluster) withoutSnapshot(before []string) (missing []string) {
	for _, n := range c.nodes {
		replicas, _ := filepath.Glob(filepath.Join(n.dir, "data", "groups", "[1-9]*", "snapshots")) // the pattern is a good one
		for _, dir := range replicas {
			files, _ := os.ReadDir(dir) // one that cannot be read has none
			if !slices.ContainsFunc(files, func(f os.DirEntry) bool {
				path := filepath.Join(dir, f.Name())
				return !strings.HasSuffix(path, unfinishedEnd) && !slices.Contains(before, path) && !slices.Contains(before, path+unfinishedEnd)
			}) {
				missing = append(missing, n.name+" of "+filepath.Base(filepath.Dir(dir)))
			}
		}
	}
	return missing
}

// snapshotsWritten has all nodes take snapshots, so that none is due soon, and waits until
// they are written.
func (c *cluster) snapshotsWritten(ctx context.Context) error {
	if err := c.orderSnapshots(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, snapshotsWait)
	defer cancel()
	for pause(ctx, snapshotSettle) {
		if !slices.ContainsFunc(c.snapshots(), func(path string) bool { return strings.HasSuffix(path, unfinishedEnd) }) {
			return nil
		}
	}
	return fmt.Errorf("waiting for snapshots: %w", ctx.Err())
}

// snapshots are those on the nodes' disks, finished or not.
func (c *cluster) snapshots() (all []string) {
	for _, n := range c.nodes {
		found, _ := filepath.Glob(filepath.Join(n.dir, "data", "groups", "*", "snapshots", "*")) // the pattern is a good one
		all = append(all, found...)
	}
	return all
}
