package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// stopWait is longer than a node may take to hand its leaderships over.
const stopWait = 30 * time.Second

type process struct {
	*launcher.Process
	name string
	dir  string // where it runs
}

// command is a program and its arguments. title, unless it is "", stands in the place
// of the program's name.
type command struct {
	program string
	title   string
	args    []string
}

// exec returns the command, which ends with ctx.
func (c command) exec(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.program, c.args...)
	if c.title != "" {
		cmd.Args[0] = c.title
	}
	return cmd
}

// outputOf runs a command to its end, and returns all that it printed. An error begins with what, and has the output.
func outputOf(what string, cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", what, err, out)
	}
	return out, err
}

// runProgram is outputOf for a program whose output matters only if it fails.
func runProgram(ctx context.Context, what, program string, args ...string) error {
	_, err := outputOf(what, exec.CommandContext(ctx, program, args...))
	return err
}

// startProcess starts the command as a node. Its output goes to a file in dir.
func startProcess(name, dir string, c command) (p *process, err error) {
	p = &process{name: name, dir: dir}
	cmd := c.exec(context.Background())
	cmd.Dir = dir
	p.Process, err = launcher.Start(cmd, p.log())
	return p, err
}

func (p *process) log() string { return filepath.Join(p.dir, p.name+".log") }

// stop ends the process as an operator does, and waits for that.
func (p *process) stop() error {
	_, err := p.Stop(stopWait)
	return err
}

// lastWords returns the end of the process's log, if it has ended.
func (p *process) lastWords() string {
	if p.Running() {
		return ""
	}
	log := p.Log()
	return fmt.Sprintf("%s has ended: %s", p.name, strings.TrimSpace(log[max(0, len(log)-2000):]))
}

type usage struct {
	cpu time.Duration
	rss int64 // bytes
}

// usage reads /proc, which Linux has.
func (p *process) usage() (usage, error) {
	proc := filepath.Join("/proc", strconv.Itoa(p.Pid()))
	stat, err := os.ReadFile(filepath.Join(proc, "stat"))
	if err != nil {
		return usage{}, fmt.Errorf("reading what %s uses: %w", p.name, err)
	}
	memory, err := os.ReadFile(filepath.Join(proc, "statm"))
	if err != nil {
		return usage{}, fmt.Errorf("reading what %s uses: %w", p.name, err)
	}
	return parseUsage(string(stat), string(memory))
}

// cost is what a process has spent since its start. It includes the children that have ended.
type cost struct {
	cpu  time.Duration
	disk int64 // bytes written
}

// cost also works for a process that has ended, and then includes its shutdown.
func (p *process) cost() (cost, error) {
	running, err := p.runningCost()
	if err == nil {
		return running, nil
	}
	if _, waitErr := p.Wait(stopWait); waitErr != nil { // a large process takes seconds to exit
		return cost{}, err
	}
	state := p.Cmd.ProcessState
	blocks := int64(state.SysUsage().(*syscall.Rusage).Oublock) // write_bytes in units of 512
	return cost{state.UserTime() + state.SystemTime(), 512 * blocks}, nil
}

func (p *process) runningCost() (cost, error) {
	err := p.Signal(syscall.Signal(0)) // the ID of a process that has ended may belong to another one
	if err != nil {
		return cost{}, err
	}
	u, err := p.usage()
	if err != nil {
		return cost{}, err
	}
	counters, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.Pid()), "io"))
	if err != nil {
		return cost{}, fmt.Errorf("reading what %s wrote: %w", p.name, err)
	}
	_, rest, _ := strings.Cut(string(counters), "\nwrite_bytes:")
	var disk int64
	_, err = fmt.Sscan(rest, &disk)
	if err != nil {
		return cost{}, fmt.Errorf("/proc has another form: %w", err)
	}
	return cost{u.cpu, disk}, nil
}

// parseUsage reads the files stat and statm of a process. The times are in ticks of 10 ms.
func parseUsage(stat, statm string) (u usage, err error) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // the name may hold anything
	pages := strings.Fields(statm)
	if len(fields) < 15 || len(pages) < 2 {
		return u, fmt.Errorf("/proc has another form: %q, %q", stat, statm)
	}
	for _, text := range fields[11:15] { // user and kernel mode, also of children that have ended: Redis forks to rewrite its log
		ticks, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return u, fmt.Errorf("/proc has another form: %w", err)
		}
		u.cpu += time.Duration(ticks) * 10 * time.Millisecond
	}
	resident, err := strconv.ParseInt(pages[1], 10, 64)
	u.rss = resident * int64(os.Getpagesize())
	return u, err
}
