package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	loadTool   = "load"
	exitFailed = 1 // of a load that was interrupted

	readyWait  = 60 * time.Second       // for a system to serve
	readyPoll  = 200 * time.Millisecond // between looks
	loadSlack  = 10 * time.Minute       // that a load process may take over its own time: it puts keys first
	warmup     = 500 * time.Millisecond // of a load
	loadStarts = 500 * time.Millisecond // that a load takes to connect
	idleSettle = 3 * time.Second        // after a start, before idleness is measured
	idleLeast  = 30 * time.Second       // that it is measured for: what a node does now and then counts

	shortestLook = 100 * time.Millisecond // between looks at how busy the machine is
)

type cluster struct {
	lab      *lab
	nodes    []*process
	loader   string   // the tool that puts load on it
	loadArgs []string // that always go to the loader
	leader   int      // index of the node that leads the most groups, or of the primary
	members  []member // of Ringraft, as it was formed
	peers    string   // of Ringraft: where its first nodes listen for one that joins
	wire     *wire    // between the nodes; nil where they are all on loopback
	larger   *cluster // runs beside this one with ten times its keys, in the row growth
	resp     []string // where the nodes speak RESP
	admin    []string // where they serve profiles, with -profiles
}

// start starts a tool as a node, which runs in a directory of its own.
func (c *cluster) start(name, tool string, args ...string) error {
	dir, err := c.lab.directory()
	if err != nil {
		return err
	}
	p, err := c.lab.start(name, dir, tool, args...)
	if err == nil {
		c.nodes = append(c.nodes, p)
	}
	return err
}

// await asks until there is no error.
func (c *cluster) await(ctx context.Context, ask func(context.Context) error) error {
	return c.awaitWithin(ctx, readyWait, readyPoll, ask)
}

// awaitWithin does the same for so long at most, with pauses of a length.
func (c *cluster) awaitWithin(ctx context.Context, most, between time.Duration, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for {
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if !tasks.Pause(ctx, between) {
			return errors.Join(fmt.Errorf("waiting: %w: %w", context.Cause(ctx), err), c.lab.lastWords())
		}
	}
}

// loadResult is what bench prints, as far as it is of use here. Times are in ms.
type loadResult struct {
	OpsPerS     float64 `json:"ops_per_s"`
	ErrorP99    float64 `json:"error_p99_ms"`
	Leader      int     `json:"leader"` // only etcd's and NATS's load prints it
	P99         float64 `json:"p99_ms"`
	Max         float64 `json:"max_ms"`
	MaxGroupGap float64 `json:"max_group_gap_ms"`
	Seconds     float64 `json:"seconds"`
	OK          int64   `json:"ok"`
	Errors      int64   `json:"errors"`
	Unknown     int64   `json:"unknown"`
	Unsent      int64   `json:"unsent"`

	busy *busy    // while it was measured
	cpu  cpuTimes // in one second of the measurement
}

// read is what was read of the load.
func (r loadResult) read(unit string, value float64) reading { return reading{unit, value, r.busy} }

// cost returns the CPU time per answered request.
func (r loadResult) cost() []reading { return r.cpu.perOperation(r.Leader, r.OpsPerS) }

// load puts a load on the cluster for so long, by a process of its own.
func (c *cluster) load(ctx context.Context, duration, warmup time.Duration, args ...string) (loadResult, error) {
	return c.loadUntil(ctx, nil, duration, warmup, args...)
}

// loadUntil does the same, and interrupts the load when end is closed.
func (c *cluster) loadUntil(ctx context.Context, end <-chan struct{}, duration, warmup time.Duration, args ...string) (r loadResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, duration+warmup+loadSlack)
	defer cancel()
	all := slices.Concat(c.loadArgs, []string{"--duration", duration.String(), "--warmup", warmup.String()}, args)
	cmd := exec.CommandContext(ctx, c.lab.tools[c.loader].program, all...)
	cmd.Env = c.lab.security.environment()
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Start(); err != nil {
		return r, fmt.Errorf("the load: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }() // ends with the process, which ends with ctx
	tick := time.NewTicker(max(shortestLook, duration/1000))
	defer tick.Stop()
	var w watch
	var samples cpuSamples
	for interrupted, running := false, true; running; {
		w.look()
		if end == nil && !interrupted { // otherwise nodes may come and go meanwhile
			samples.take(c)
		}
		select {
		case err = <-ended:
			running = false
			if interrupted && cmd.ProcessState.ExitCode() == exitFailed {
				err = nil // what it had measured by then is printed
			}
		case <-end:
			end, interrupted = nil, true
			_ = cmd.Process.Signal(os.Interrupt) // it fails only for one that has ended
		case <-tick.C:
		}
	}
	if err != nil {
		return r, errors.Join(fmt.Errorf("the load: %w: %s", err, said.Bytes()), context.Cause(ctx), c.lab.lastWords())
	}
	if len(samples) > 0 {
		r.Leader = c.leader
	}
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		return r, fmt.Errorf("what the load printed: %w", err)
	}
	w.look()
	measured := time.Duration(r.Seconds * float64(time.Second))
	r.busy, r.cpu = w.last(measured), samples.perSecond(measured)
	return r, nil
}

// loadDuring does the same until work has ended, for so long at most. Work begins once the measurement has.
func (c *cluster) loadDuring(ctx context.Context, most time.Duration, work func(context.Context) error, args ...string) (loadResult, error) {
	end, failed := make(chan struct{}), make(chan error, 1)
	ctx, stop := context.WithCancelCause(ctx)
	go func() { // ends with the load
		defer close(end)
		tasks.Pause(ctx, warmup+loadStarts)
		failed <- work(ctx)
	}()
	r, err := c.loadUntil(ctx, end, most, warmup, args...)
	stop(err)
	return r, errors.Join(err, <-failed)
}

func (c *cluster) usage() (sum usage, err error) {
	for _, p := range c.nodes {
		u, err := p.usage()
		if err != nil {
			return sum, err
		}
		sum.cpu += u.cpu
		sum.rss += u.rss
	}
	return sum, nil
}

// closedLoop lets each client repeat a step for a period, or until it fails. The steps of all clients are numbered from 1.
func closedLoop(period time.Duration, clients int, step func(client, number int) error) (steps int, err error) {
	var begun atomic.Int64
	end := time.Now().Add(period)
	failed := make([]error, clients)
	tasks.InParallel(failed, func(client int, err error) {
		for err == nil && time.Now().Before(end) {
			err = step(client, int(begun.Add(1)))
		}
		failed[client] = err
	})
	return int(begun.Load()), cmp.Or(failed...)
}
