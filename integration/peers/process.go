package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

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

// usage is what a process has spent since its start, and the memory that it has now.
type usage struct {
	cpu  time.Duration
	rss  int64 // bytes
	disk int64 // bytes written
}

// usage reads /proc, which Linux has. The CPU time includes children that have ended: Redis forks to rewrite its log.
func (p *process) usage() (usage, error) {
	const tick = 10 * time.Millisecond
	proc, err := procfs.NewProc(p.Pid())
	if err != nil {
		return usage{}, fmt.Errorf("reading what %s uses: %w", p.name, err)
	}
	stat, statErr := proc.Stat()
	io, ioErr := proc.IO()
	ticks := int(stat.UTime+stat.STime) + stat.CUTime + stat.CSTime
	return usage{time.Duration(ticks) * tick, int64(stat.ResidentMemory()), int64(io.WriteBytes)}, errors.Join(statErr, ioErr)
}

// cost is usage for a process that may have ended. It then includes its shutdown.
func (p *process) cost() (usage, error) {
	running, err := p.usage()
	err = cmp.Or(err, p.Signal(syscall.Signal(0))) // the ID of a process that has ended may belong to another one
	if err == nil {
		return running, nil
	}
	if _, waitErr := p.Wait(stopWait); waitErr != nil { // a large process takes seconds to exit
		return usage{}, err
	}
	state := p.Cmd.ProcessState
	blocks := int64(state.SysUsage().(*syscall.Rusage).Oublock) // write_bytes in units of 512
	return usage{cpu: state.UserTime() + state.SystemTime(), disk: 512 * blocks}, nil
}
