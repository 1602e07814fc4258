package redisclients

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// library does a real job in TestLibraries.
type library struct {
	name    string
	install func() error // may be nil
	work    work
	login   login

	// In TestRecovery:
	mode    mode
	clients []string
	record  func(line string) // takes the reports
}

// work does a job until the context ends, and reports its parts. In the end it checks all parts.
type work func(until context.Context, address string, j *job) error

var libraries = []library{
	{name: "Asynq", work: asynqWork},
	{name: "go-redis", work: goRedisWork},
	{name: "redsync", work: redsyncWork},
	{name: "redis-py", install: installPython, work: python("redis_py.py")},
	{name: "django-redis", install: installPython, work: python("django_sessions.py")},
	{name: "Celery", install: installPython, work: python("celery_jobs.py")},
	{name: "RQ", install: installPython, work: python("rq_jobs.py")},
	{name: "Sidekiq", install: debian("ruby-sidekiq"), work: script("ruby", "sidekiq_client.rb")},
}

// TestLibraries kills each node once, while all libraries work on one cluster. Each must go on after each kill.
func TestLibraries(t *testing.T) {
	t.Parallel()
	isMissing := func(l library) bool { return l.install != nil && !isUsable(t, l.name, l.install()) }
	all := slices.DeleteFunc(slices.Concat(libraries, npmLibraries(t)), isMissing) // before the others take the processors
	d := start(t)
	address := d.balance(t)
	var jobs []*job
	for _, l := range all {
		jobs = append(jobs, l.begin(t, address))
	}
	goOn := func(when string) {
		t.Helper()
		probes := make([]func() error, len(jobs))
		for i, j := range jobs {
			probes[i] = j.proceeds(t)
		}
		began := time.Now()
		for i, j := range jobs {
			within(t, 3*patience, j.name+" works "+when, probes[i]) // a worker may have to be started again
		}
		t.Logf("all work %s, after %v", when, time.Since(began).Round(time.Second))
	}
	goOn("in the beginning")
	for node := 1; node <= nodes; node++ {
		d.leader(t)
		d.kill(t, node)
		goOn(fmt.Sprintf("after the death of node %d", node))
	}
	for _, j := range jobs {
		j.end()
	}
	for _, j := range jobs {
		t.Run(j.name, func(t *testing.T) {
			<-j.ended
			t.Logf("%d parts are done", j.done.Load())
			if j.err != nil {
				t.Error(j.err)
			}
			if lost := j.lost.Load(); lost > 0 {
				t.Errorf("%d parts were lost, and had to be sent again", lost)
			}
		})
	}
}

// job is the work of a library.
type job struct {
	library
	done, lost atomic.Int64 // parts
	pauses     pauses       // between parts
	end        context.CancelFunc
	said       string        // file with what its processes say
	ended      chan struct{} // closed when it has
	err        error         // once it has ended
}

// report counts a part that is "done", or was "lost" and is done again.
func (j *job) report(event string) {
	if j.record != nil {
		j.record(event)
	} else if event == "lost" {
		j.lost.Add(1)
	} else {
		j.pauses.end()
		j.done.Add(1)
	}
}

func (l library) begin(t *testing.T, address string) *job {
	until, end := context.WithCancel(t.Context())
	j := &job{library: l, end: end, said: filepath.Join(t.TempDir(), "said"), ended: make(chan struct{})}
	go func() {
		defer close(j.ended)
		j.err = l.work(until, address, j)
	}()
	t.Cleanup(func() {
		end()
		<-j.ended
		if said, err := os.ReadFile(j.said); err == nil && t.Failed() {
			t.Logf("%s said: %s", j.name, said[max(0, len(said)-5000):])
		}
	})
	return j
}

func (j *job) mustRun(t *testing.T) {
	select {
	case <-j.ended:
		t.Fatalf("%s has ended: %v", j.name, j.err)
	default:
	}
}

// proceeds returns a probe that succeeds once some parts are done that were begun after now.
func (j *job) proceeds(t *testing.T) func() error {
	const batch = 2 // parts that are begun together
	before := j.done.Load()
	return func() error {
		j.mustRun(t)
		if done := j.done.Load() - before; done <= batch {
			return fmt.Errorf("%d parts are done", done)
		}
		return nil
	}
}

// script returns the work of a program in testdata/libraries. It finds the cluster at $ADDRESS, prints a line for each event, and works
// until its standard input ends. The workers that it has started end with it.
func script(command ...string) work {
	return func(until context.Context, address string, j *job) error {
		said, err := os.Create(j.said)
		if err != nil {
			return err
		}
		defer said.Close()
		cmd := exec.CommandContext(until, command[0], command[1:]...)
		cmd.Dir = filepath.Join("testdata", "libraries")
		cmd.Env = append(os.Environ(), "ADDRESS="+address, "MODE="+string(j.mode), "CLIENTS="+strings.Join(j.clients, ","), "PYTHONDONTWRITEBYTECODE=1")
		cmd.Env = append(cmd.Env, j.login.environment()...)
		cmd.Stderr = said
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		stdin, err := cmd.StdinPipe()
		if err != nil {
			return err
		}
		cmd.Cancel = func() error {
			_ = stdin.Close()        // it fails only for a script that has ended
			return os.ErrProcessDone // so that Wait tells how it ends
		}
		cmd.WaitDelay = 3 * patience
		stdout, err := cmd.StdoutPipe()
		if err != nil {
			return err
		}
		if err := cmd.Start(); err != nil {
			return err
		}
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			j.report(lines.Text())
		}
		err = cmd.Wait()
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it fails if the script has left nobody
		return err
	}
}
