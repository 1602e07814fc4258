package redisclients

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

var backlog = flag.Int("backlog", 0, "run TestOperators with so many jobs")

// operator works on whole queues of one library, and checks the results. It calls step before each action. A node dies soon after.
type operator func(t *testing.T, address string, step func(name string))

// operated is a library with its operator.
type operated struct {
	name    string
	needs   string // packages of Debian
	anyNode bool   // may die
	operate operator
}

// TestOperators does to long queues what operators do. One command, transaction or script then changes thousands of keys or elements.
//
// BullMQ's actions can all be repeated, so any node may die. In the other libraries, a lost reply loses or delays a job, also with Redis.
// They use the first node, which stays alive, and must see no error while the others die.
func TestOperators(t *testing.T) {
	if *backlog == 0 {
		t.Skip("takes minutes: run it with -backlog 5000")
	}
	for _, l := range append([]operated{
		{name: "BullMQ", anyNode: true, operate: nodeOperator("bullmq", "bull")},
		{name: "BullMQ with a tag", anyNode: true, operate: nodeOperator("bullmq", "{bull}")},
		{name: "Bull", operate: nodeOperator("bull", "bull")},
		{name: "Asynq", operate: operateAsynq},
		{name: "Sidekiq", needs: "ruby-sidekiq", operate: scriptOperator("ruby", "sidekiq_operator.rb")},
		{name: "RQ", operate: pythonOperator("rq_operator.py")},
		{name: "Celery", operate: pythonOperator("celery_operator.py")},
	}, batchScripts...) {
		t.Run(l.name, func(t *testing.T) {
			need(t, debian(l.needs))
			if d := start(t); l.anyNode {
				l.operate(t, d.balance(t), d.killInSteps(t, 1, 2, 3))
			} else {
				l.operate(t, d.address(1), d.killInSteps(t, 2, 3))
			}
		})
	}
}

// killInSteps returns a function that waits until the cluster is whole, and has the next of the victims killed a moment later.
func (d *dev) killInSteps(t *testing.T, victims ...int) (step func(name string)) {
	kills, began := 0, time.Now()
	return func(name string) {
		eventually(t, "the killed node runs again", func() error {
			if n := strings.Count(d.Log(), "is running again"); n != kills {
				return fmt.Errorf("%d restarts after %d kills", n, kills)
			}
			return nil
		})
		for node := 1; node <= d.nodes; node++ {
			c := d.client(t, node)
			eventually(t, "each node serves", func() error { return c.DBSize(t.Context()).Err() })
		}
		d.leader(t)
		// Some actions take milliseconds, and others seconds.
		node, delay := victims[kills%len(victims)], time.Millisecond<<rand.IntN(11)
		kills++
		t.Logf("%3.0f s: %s; n%d dies after %v", time.Since(began).Seconds(), name, node, delay)
		pid := d.pid(t, node)
		timer := time.AfterFunc(delay, func() { _ = syscall.Kill(pid, syscall.SIGKILL) }) // the next step counts the restarts
		t.Cleanup(func() { timer.Stop() })
	}
}

// scriptOperator runs a program in testdata/libraries, with $ADDRESS and $JOBS. The program prints the name of each step, and then waits for
// a line of input.
func scriptOperator(command ...string) operator {
	return func(t *testing.T, address string, step func(string)) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, command[0], command[1:]...)
		cmd.Dir = filepath.Join("testdata", "libraries")
		cmd.Env = append(os.Environ(), "ADDRESS="+address, fmt.Sprint("JOBS=", batchSize()), "PYTHONDONTWRITEBYTECODE=1")
		cmd.Stderr = os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with its workers
		stdin, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		stdout, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			step(lines.Text())
			fmt.Fprintln(stdin)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func pythonOperator(program string) operator {
	return func(t *testing.T, address string, step func(string)) {
		need(t, installPython)
		interpreter, _ := pythonEnvironment() // need has checked the error
		scriptOperator(interpreter, program)(t, address, step)
	}
}

func nodeOperator(library, prefix string) operator {
	return func(t *testing.T, address string, step func(string)) {
		scriptOperator("node", filepath.Join(needPackages(t), "operator.js"), library, prefix)(t, address, step)
	}
}
