package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file measures what takes longer the more records there are.

const (
	replicaMade    = "a replica is made anew"
	backupMade     = "a backup is made"
	groupDivided   = "a group is divided"
	backupRestored = "a backup is restored"
)

func stateChanges() []measure {
	all := func(c *cluster) []string { return records(c.lab.entries) }
	few := func(*cluster) []string { return []string{"--keys", "1000", "--value-size", elasticValue} }
	backup := func(c *cluster) string { return filepath.Join(c.lab.root, "backup") }
	save := func(ctx context.Context, c *cluster) error { return c.tell(ctx, "snapshot", "save", backup(c)) }
	divide := func(ctx context.Context, c *cluster) error { return c.tell(ctx, "cluster", "groups", "2") }
	restore := disturbed(backupRestored, few, func(ctx context.Context, c *cluster) error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		return c.tell(ctx, "snapshot", "restore", backup(c), "--replace", "--confirm", s.Cluster) // others write there already
	})
	into := restore.measure
	restore.measure = func(ctx context.Context, c *cluster) ([]reading, error) {
		c.lab.clear()
		empty, err := startRoomy(ctx, c.lab)
		if err != nil {
			return nil, err
		}
		return into(ctx, empty)
	}
	list := []measure{madeAnew(all), disturbed(backupMade, all, save), divided(disturbed(groupDivided, all, divide)), restore}
	for i, m := range list {
		list[i] = m.with(entries, func(c *cluster) float64 { return float64(c.lab.entries) })
	}
	return list
}

// divided also reads for how long nobody served the slots that moved. The group's leader has logged that.
func divided(m measure) measure {
	return measure{m.name, append(m.units, standstill), func(ctx context.Context, c *cluster) ([]reading, error) {
		readings, err := m.measure(ctx, c)
		if err != nil {
			return nil, err
		}
		var logs []byte
		for _, node := range c.nodes {
			log, err := os.ReadFile(node.log())
			if err != nil {
				return nil, err
			}
			logs = append(logs, log...)
		}
		pause, err := parsePause(logs)
		return append(readings, reading{unit: standstill, value: pause.Seconds() * 1000}), err
	}}
}

// pauseForm is what the leader logs, as text or as JSON. In JSON the pause has no unit, and is in ns.
var pauseForm = regexp.MustCompile(`the group was divided.* pause=(\S+)|the group was divided.*"pause":(\d+)`)

func parsePause(log []byte) (time.Duration, error) {
	found := pauseForm.FindSubmatch(log)
	if found == nil {
		return 0, errors.New("no node has logged that the group was divided")
	}
	if len(found[2]) > 0 {
		return time.ParseDuration(string(found[2]) + "ns")
	}
	return time.ParseDuration(string(found[1]))
}

// madeAnew is a node that has lost its data, and gets its replica from the others.
func madeAnew(args func(*cluster) []string) measure {
	var level time.Time
	m := disturbed(replicaMade, args, func(ctx context.Context, c *cluster) error {
		err := c.replaceLast(ctx, "--log-level", "debug", "--log-format", "json")
		level = time.Now()
		return err
	})
	return measure{m.name, append(m.units, rateOfBytes, secondsToEnd, snapshotsSent), func(ctx context.Context, c *cluster) ([]reading, error) {
		if err := c.snapshotsWritten(ctx); err != nil { // otherwise the log may have all that the replica needs
			return nil, err
		}
		readings, err := m.measure(ctx, c)
		if err != nil {
			return nil, err
		}
		log, err := os.ReadFile(c.nodes[len(c.nodes)-1].log())
		if err != nil {
			return nil, err
		}
		got, err := parseTransfer(log)
		return append(readings, reading{unit: rateOfBytes, value: got.rate}, reading{unit: snapshotsSent, value: float64(got.snapshots)},
			reading{unit: secondsToEnd, value: level.Sub(got.ended).Seconds()}), err
	}}
}

// transfer is how a node got the state of a group.
type transfer struct {
	snapshots int
	ended     time.Time
	rate      float64 // MiB/s
}

// parseTransfer reads it from the node's log.
func parseTransfer(log []byte) (t transfer, err error) {
	var began time.Time
	var size float64
	for lines := bufio.NewScanner(bytes.NewReader(log)); lines.Scan(); {
		var line struct {
			Time    time.Time `json:"time"`
			Message string    `json:"msg"`
			Replica string    `json:"replica"` // group and generation
			Group   any       `json:"group"`
			Bytes   float64   `json:"bytes"`
		}
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			continue // the last one may be incomplete
		}
		switch {
		case line.Message == "creating new snapshot" && !strings.HasPrefix(line.Replica, "0.") && began.IsZero():
			began = line.Time
		case line.Message == "copied to local snapshot" && line.Group != 0.0:
			t.snapshots++
			t.ended = line.Time
			size += line.Bytes
		}
	}
	if t.snapshots == 0 {
		return t, errors.New("the new replica got no snapshot, because the log had all: measure with more -entries")
	}
	t.rate = size / (1 << 20) / t.ended.Sub(began).Seconds()
	return t, nil
}

const (
	snapshotsWait  = 5 * time.Minute
	snapshotSettle = 2 * time.Second // for the disk, and for a snapshot just ordered to begin
	unfinishedEnd  = ".tmp"          // of a snapshot's name while it is written
)

// snapshotsWritten has all nodes take snapshots, so that none is due soon, and waits until
// they are written.
func (c *cluster) snapshotsWritten(ctx context.Context) error {
	if err := c.orderSnapshots(); err != nil {
		return err
	}
	return c.awaitSnapshots(ctx)
}

// awaitSnapshots waits until no node is writing a snapshot.
func (c *cluster) awaitSnapshots(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotsWait)
	defer cancel()
	for tasks.Pause(ctx, snapshotSettle) {
		if !slices.ContainsFunc(c.snapshots(), func(path string) bool { return strings.HasSuffix(path, unfinishedEnd) }) {
			return nil
		}
	}
	return fmt.Errorf("waiting for snapshots: %w", ctx.Err())
}

func (c *cluster) orderSnapshots() error {
	for _, n := range c.nodes {
		if err := n.Signal(syscall.SIGUSR1); err != nil {
			return err
		}
	}
	return nil
}

// snapshots are those on the nodes' disks, finished or not.
func (c *cluster) snapshots() (all []string) {
	for _, n := range c.nodes {
		found, _ := filepath.Glob(filepath.Join(n.dir, "data", "groups", "*", "snapshots", "*")) // the pattern is a good one
		all = append(all, found...)
	}
	return all
}
