package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// This file measures what a large state costs a steady load of small writes. The load runs on the empty cluster first. After the fill
// it runs again, with a restart and a backup. writelog.go has the load, and progress.go prints what happens meanwhile.

const (
	largeValue     = 1000           // bytes
	recordOverhead = 64             // bytes that Ringraft counts for a record, beside its key and value
	caughtUpLag    = writeRate / 10 // entries; under load, some are always in flight
	probeKeys      = 64             // enough to have one in each group
)

const (
	p99OfEmpty    = "empty: p99 ms"
	p99OfMinute   = "worst minute: p99 ms"
	untilServing  = "restart: s until serving"
	untilCaughtUp = "restart: s until caught up"
	backupTime    = "backup: s"
	leaderDisk    = "leader: disk ÷ written"
	followerDisk  = "follower: disk ÷ written"
	gigabytes     = "GB"
)

// largeRecordSize is the bytes of a filled key and its value.
func largeRecordSize() int { return len(numbered("key", 0)) + largeValue }

func (o options) largeRecords() int { return int(o.largeGB*1e9) / largeRecordSize() }

// startLarge gives each node the --memory that docs/reference/sizing.md asks for. Without it, garbage could double a node's size.
func startLarge(ctx context.Context, l *lab) (*cluster, error) {
	recordMiB := (l.largeRecords() * (largeRecordSize() + recordOverhead)) >> 20
	return l.formRoomy(ctx, 3, defaultGroups, "--memory", strconv.Itoa(recordMiB*5/4+832)+"MiB")
}

func largeState() []measure {
	units := []string{p99, p99OfEmpty, ratioOfP99, p99OfMinute, gap, failures, untilServing, untilCaughtUp, backupTime,
		leaderCPU, followerCPU, leaderDisk, followerDisk, gigabytes, seconds}
	return []measure{{"2,000 writes/s", units, func(ctx context.Context, c *cluster) ([]reading, error) {
		r := &largeRun{cluster: c, progress: newProgress(c.nodes)}
		r.progress.enter("empty")
		printing, stop := context.WithCancel(ctx)
		var printer sync.WaitGroup
		printer.Go(func() { r.progress.print(printing) })
		defer printer.Wait()
		defer stop()
		readings, err := r.measure(ctx)
		if err != nil {
			return nil, errors.Join(err, c.lab.lastWords())
		}
		return readings, nil
	}}}
}

// largeRun is the row large for one system.
type largeRun struct {
	*cluster
	progress *progress

	restarting period        // from SIGTERM until the follower has caught up
	serving    time.Duration // from the follower's start
	catchingUp time.Duration // from the follower's start
	backup     time.Duration
	length     time.Duration // of the run
}

func (r *largeRun) measure(ctx context.Context) ([]reading, error) {
	empty, err := r.writeToEmpty(ctx)
	if err != nil {
		return nil, fmt.Errorf("on the empty cluster: %w", err)
	}
	err = r.fillAndSettle(ctx)
	if err != nil {
		return nil, fmt.Errorf("filling: %w", err)
	}
	before, err := r.progress.costs()
	if err != nil {
		return nil, err
	}
	busyUntil := watchBusy()
	run, err := r.writeDuring(ctx, r.restartAndBackUp)
	if err != nil {
		return nil, err
	}
	busy := busyUntil()
	after, err := r.progress.costs()
	if err != nil {
		return nil, err
	}
	err = errors.Join(run.failureOutside(r.restarting), r.checkNoEviction(ctx))
	if err != nil {
		return nil, err
	}
	p99Before := empty.latency(0.99)
	p99During := run.latency(0.99)
	return append([]reading{
		{unit: p99, value: p99During, busy: busy},
		{unit: p99OfEmpty, value: p99Before},
		{unit: ratioOfP99, value: p99During / p99Before},
		{unit: p99OfMinute, value: run.worstMinute(r.length)},
		{unit: gap, value: run.longestGap()},
		{unit: failures, value: float64(run.failed())},
		{unit: untilServing, value: r.serving.Seconds()},
		{unit: untilCaughtUp, value: r.catchingUp.Seconds()},
		{unit: backupTime, value: r.backup.Seconds()},
		{unit: gigabytes, value: r.lab.largeGB},
		{unit: seconds, value: r.length.Seconds()},
	}, costOfWrites(before, after, r.leader, len(run)-run.failed())...), nil
}

// costOfWrites returns the CPU time per write and the disk bytes per written byte, at the leader and at the busiest other node.
func costOfWrites(before, after []usage, leader, acknowledged int) []reading {
	written := float64(acknowledged * (len(writeKey(0)) + writeValue))
	var times cpuTimes
	var atLeader, atFollower float64
	for i := range after {
		times = append(times, after[i].cpu-before[i].cpu)
		ratio := float64(after[i].disk-before[i].disk) / written
		if i == leader {
			atLeader = ratio
		} else {
			atFollower = max(atFollower, ratio)
		}
	}
	return append(times.perOperation(leader, float64(acknowledged)), reading{unit: leaderDisk, value: atLeader}, reading{unit: followerDisk, value: atFollower})
}

// writeToEmpty first lets the disk rest. Deleting the files of the system before can stall it for many seconds.
func (r *largeRun) writeToEmpty(ctx context.Context) (writes, error) {
	tasks.Pause(ctx, r.lab.largeTime/15)
	list, err := r.writeDuring(ctx, func(ctx context.Context, log *writeLog) error {
		r.progress.follow(log)
		return log.pauseUntil(ctx, r.lab.largeTime/10)
	})
	return list, errors.Join(err, list.failureOutside(period{}))
}

// fillAndSettle stores the records, and waits until the replicas have them. Redis must also end its rewrites. Ringraft's
// snapshots take their time, so they are part of the run.
func (r *largeRun) fillAndSettle(ctx context.Context) error {
	r.progress.enter("fill")
	err := r.fill(ctx, 0, r.lab.largeRecords(), randomStrings(largeValue))
	if err != nil {
		return err
	}
	r.progress.enter("catch-up")
	for node := range r.nodes {
		err = r.awaitCaughtUp(ctx, node)
		if err != nil {
			return err
		}
	}
	if !r.lab.isRingraft() {
		return r.awaitWithin(ctx, snapshotsWait, readyPoll, r.redisIdle)
	}
	_ = r.inPlace(ctx) // only finds the leader, which may have changed
	return r.checkNoEviction(ctx)
}

// awaitCaughtUp does not wait for a healthy cluster. Nearly full memory or a slow disk make it degraded.
func (r *largeRun) awaitCaughtUp(ctx context.Context, node int) error {
	return r.awaitWithin(ctx, changeWait, readyPoll, func(ctx context.Context) error {
		if !r.lab.isRingraft() {
			return r.replicaCaughtUp(ctx, node)
		}
		s, err := r.status(ctx)
		return errors.Join(err, s.lagWithin(caughtUpLag))
	})
}

// restartAndBackUp is the schedule of the run. A step that is late delays the next one, and the end.
func (r *largeRun) restartAndBackUp(ctx context.Context, log *writeLog) error {
	r.progress.follow(log)
	r.progress.enter("run")
	err := log.pauseUntil(ctx, r.lab.largeTime/5)
	if err != nil {
		return err
	}
	r.restarting.from = log.elapsed()
	err = r.restartFollower(ctx)
	if err != nil {
		return fmt.Errorf("restarting a follower: %w", err)
	}
	r.restarting.to = log.elapsed()
	r.progress.enter("run")
	err = log.pauseUntil(ctx, r.lab.largeTime*3/5)
	if err != nil {
		return err
	}
	err = r.backUp(ctx)
	if err != nil {
		return fmt.Errorf("taking a backup: %w", err)
	}
	r.progress.enter("run")
	err = log.pauseUntil(ctx, r.lab.largeTime)
	r.length = log.elapsed()
	return err
}

func (r *largeRun) restartFollower(ctx context.Context) error {
	node := (r.leader + 1) % len(r.nodes)
	r.progress.enter(fmt.Sprintf("stop of node %d", node+1))
	err := r.nodes[node].stop()
	if err != nil {
		return err
	}
	r.progress.enter("start")
	start := time.Now()
	err = r.startAgain(node)
	if err != nil {
		return err
	}
	r.progress.addProcess(node, r.nodes[node])
	err = r.awaitWithin(ctx, changeWait, readyPoll, func(ctx context.Context) error { return r.serves(ctx, node) })
	if err != nil {
		return err
	}
	r.serving = time.Since(start)
	r.progress.enter("catch-up")
	err = r.awaitCaughtUp(ctx, node)
	r.catchingUp = time.Since(start)
	return err
}

// serves returns nil if the node answers reads of filled keys.
func (r *largeRun) serves(ctx context.Context, node int) error {
	var commands []byte
	answers := probeKeys
	if r.lab.isRingraft() {
		commands = resp.Command("READMODE", "local")
		answers++
	}
	for n := range probeKeys {
		commands = resp.AppendCommand(commands, "GET", numbered("key", n))
	}
	value, err := r.call(ctx, r.resp[node], commands, answers)
	if err == nil && len(value) != largeValue {
		return errors.New("a filled key is missing")
	}
	return err
}

func (r *largeRun) backUp(ctx context.Context) error {
	r.progress.enter("backup")
	ctx, cancel := context.WithTimeout(ctx, elasticWait)
	defer cancel()
	start := time.Now()
	defer func() { r.backup = time.Since(start) }()
	if !r.lab.isRingraft() {
		return r.saveDump(ctx)
	}
	path := filepath.Join(r.lab.root, "large-backup")
	r.lab.undo = append(r.lab.undo, func() { _ = os.Remove(path) }) // not during the run: that would load the disk
	return r.tell(ctx, "snapshot", "save", path)
}

func (r *largeRun) checkNoEviction(ctx context.Context) error {
	for node, address := range r.resp {
		fields, err := r.infoFields(ctx, address, "stats")
		if err != nil {
			return err
		}
		if fields["evicted_keys"] != "0" {
			return fmt.Errorf("%s has evicted_keys:%s, so it does not hold the whole state: lower -large-gb", r.nodes[node].name, fields["evicted_keys"])
		}
	}
	return nil
}
