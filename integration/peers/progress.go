package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const progressEvery = 10 * time.Second

// progress follows the row large: its phase, its load, and the cost of its nodes across restarts.
type progress struct {
	start time.Time

	mu        sync.Mutex
	phases    []string     // since the last line; the last one is the current one
	log       *writeLog    // of the latest load, or nil
	printed   int          // writes of that log that earlier lines have covered
	processes [][]*process // of each node, including those that have ended
}

func newProgress(nodes []*process) *progress {
	p := &progress{start: time.Now()}
	for _, node := range nodes {
		p.processes = append(p.processes, []*process{node})
	}
	return p
}

func (p *progress) enter(phase string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.phases = append(p.phases, phase)
}

func (p *progress) follow(log *writeLog) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = log
	p.printed = 0
}

func (p *progress) addProcess(node int, started *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.processes[node] = append(p.processes[node], started)
}

// costs returns the sum of each node's processes.
func (p *progress) costs() ([]usage, error) {
	p.mu.Lock()
	nodes := slices.Clone(p.processes)
	p.mu.Unlock()
	sums := make([]usage, len(nodes))
	for i, processes := range nodes {
		for _, process := range processes {
			spent, err := process.cost()
			if err != nil {
				return nil, err
			}
			sums[i].cpu += spent.cpu
			sums[i].disk += spent.disk
		}
	}
	return sums, nil
}

// takeNews returns the phases and the answered writes since its last call.
func (p *progress) takeNews() (phases []string, answered writes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	phases = p.phases
	p.phases = []string{phases[len(phases)-1]}
	if p.log != nil {
		answered = p.log.answered()[p.printed:]
		p.printed += len(answered)
	}
	return phases, answered
}

// print writes lines to the standard error, and a last one when ctx ends. Each line covers the time since the one before.
func (p *progress) print(ctx context.Context) {
	diskBefore := make([]int64, len(p.processes))
	for running := true; running; {
		running = tasks.Pause(ctx, progressEvery-time.Since(p.start)%progressEvery)
		phases, answered := p.takeNews()
		line := fmt.Sprintf("  %4.0f s, %s: %d writes, %d failed, p99 %.1f ms, longest %.1f ms, MB to disk:",
			time.Since(p.start).Seconds(), strings.Join(phases, " > "), len(answered), answered.failed(), answered.latency(0.99), answered.latency(1))
		costs, err := p.costs()
		if err != nil {
			line += " " + err.Error()
		}
		for i, spent := range costs {
			line += fmt.Sprintf(" %.1f", float64(spent.disk-diskBefore[i])/1e6)
			diskBefore[i] = spent.disk
		}
		fmt.Fprintln(os.Stderr, line)
	}
}
