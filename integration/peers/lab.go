package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// lab is where systems run: a directory and processes, of which nothing is left.
type lab struct {
	options
	root      string // the directory that is removed at the end
	tools     map[string]command
	system    string        // that is being measured
	isOld     bool          // its nodes run the old program
	roundTrip time.Duration // that is added between its nodes
	security  *security     // of the system
	nodes     []*process    // that run now, or did
	undo      []func()      // takes away what else was made, from the last on
	spent     int           // directories given out
}

func openLab(o options) (*lab, error) {
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(o.dir)
	if err != nil {
		return nil, err
	}
	root, err := os.MkdirTemp(dir, "lab-")
	if err != nil {
		return nil, err
	}
	return &lab{options: o, root: root, tools: map[string]command{}}, nil
}

func (l *lab) close() error {
	l.clear()
	return os.RemoveAll(l.root)
}

// clear ends the processes, empties their directories, and takes their network away.
func (l *lab) clear() {
	for _, p := range l.nodes {
		p.Kill()
	}
	for _, p := range l.nodes {
		_ = os.RemoveAll(p.dir) // close tries again, and reports it
	}
	l.nodes = nil
	for _, undo := range slices.Backward(l.undo) {
		undo()
	}
	l.undo = nil
}

func (l *lab) directory() (string, error) {
	l.spent++
	dir := filepath.Join(l.root, strconv.Itoa(l.spent))
	return dir, os.Mkdir(dir, 0o700)
}

// start starts the tool as a node in dir.
func (l *lab) start(name, dir string, tool string, args ...string) (*process, error) {
	if tool == ringraft {
		tool = l.nodeTool()
	}
	c := l.tools[tool]
	c.args = append(slices.Clone(c.args), args...)
	p, err := startProcess(name, dir, c)
	if err == nil {
		l.nodes = append(l.nodes, p)
	}
	return p, err
}

// lastWords joins what processes that ended by themselves have logged.
func (l *lab) lastWords() error {
	var errs []error
	for _, p := range l.nodes {
		if words := p.lastWords(); words != "" {
			errs = append(errs, errors.New(words))
		}
	}
	return errors.Join(errs...)
}

// freeAddresses returns n addresses on which nobody listens.
func freeAddresses(n int) ([]string, error) { return launcher.FreeAddresses(launcher.Localhost, n) }

// build finds or makes the programs of the chosen scenarios.
func (l *lab) build(ctx context.Context, chosen []scenario) error {
	path, err := filepath.Abs(l.ringraft)
	if err != nil {
		return err
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("finding the ringraft program: %w", err)
	}
	l.tools[ringraft] = command{program: path}
	for _, s := range chosen {
		if pkg, ok := map[string]string{etcd: "go.etcd.io/etcd/server/v3", nats: "github.com/nats-io/nats-server/v2"}[s.system]; ok {
			if err := l.goBuild(ctx, s.system, pkg); err != nil {
				return err
			}
		}
		if s.system != ringraft && s.system != standalone && slices.Contains([]string{rowGoClient, rowFailover, rowLocks, rowQueues}, s.row) {
			if err := l.goBuild(ctx, loadTool, "./load"); err != nil {
				return err
			}
		}
	}
	l.findRedis(ctx, chosen)
	return nil
}

// goBuild builds a program that this module requires. The workspace would raise the pinned versions of a server's dependencies.
func (l *lab) goBuild(ctx context.Context, tool, pkg string) error {
	if _, built := l.tools[tool]; built {
		return nil
	}
	fmt.Fprintf(os.Stderr, "building %s\n", tool)
	workspace := "GOWORK=off"
	if tool == loadTool { // it has the product's loop
		workspace = "GOWORK=auto"
	}
	path := filepath.Join(l.bin(), tool)
	l.tools[tool] = command{program: path}
	return runProgram(ctx, "building "+pkg, "env", workspace, "go", "build", "-C", l.module, "-o", path, pkg)
}

// bin is the directory of the ringraft program. Other programs stay there between runs.
func (l *lab) bin() string { return filepath.Dir(l.tools[ringraft].program) }
