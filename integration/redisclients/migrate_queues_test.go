package redisclients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestMigrateLiveQueues moves BullMQ and Sidekiq from Redis with Sentinel to a cluster, and back. They only get another Sentinel's address.
func TestMigrateLiveQueues(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("sidekiq"); err != nil {
		t.Skip("Debian's package ruby-sidekiq is not installed")
	}
	source, d, jobs := startRedis(t, "repl-backlog-size 64mb\n"), startWithSentinels(t), &movedJobs{t: t, packages: needPackages(t)}
	sentinel := startRedis(t, "sentinel monitor mymaster "+strings.Replace(source.address, ":", " ", 1)+" 1\n", "--sentinel")

	stop := jobs.run(sentinel.address, "redis")
	follower := d.ringraft(t, "migrate", "follow", source.address).says("commands replayed")
	d.kill(t, 1)
	follower.Kill()
	follower = d.ringraft(t, "migrate", "follow", source.address).says("following: 0 keys copied")
	d.ringraft(t, "migrate", "verify", source.address).ends(0)
	stop()
	d.ringraft(t, "migrate", "finish").ends(0)
	follower.ends(0)
	t.Logf("%d jobs move to the cluster", len(jobs.undone()))

	back := d.ringraft(t, "migrate", "back", source.address, "--replace").says("following")
	jobs.run(d.sentinels()[1], "ringraft")()
	back.signal(os.Interrupt).ends(0)
	d.ringraft(t, "migrate", "verify", source.address).ends(0, "0 not compared")
	t.Logf("%d jobs move back", len(jobs.undone()))

	jobs.run(sentinel.address, "")
	eventually(t, "all jobs are done", func() error {
		if undone := jobs.undone(); len(undone) > 0 {
			return fmt.Errorf("%d are not, such as %s", len(undone), undone[0])
		}
		return nil
	})
}

type movedJobs struct {
	t        *testing.T
	packages string
	programs []*process
}

// run starts both libraries. With a name, they add jobs faster than they do them.
func (m *movedJobs) run(sentinel, name string) (stop func()) {
	var running []*process
	for _, args := range [][]string{{"node", filepath.Join(m.packages, "moved.js")}, {"sidekiq", "-c", "1", "-r", "./testdata/libraries/sidekiq_moved.rb"}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "SENTINEL="+sentinel, "ADD="+name)
		running = append(running, startProcess(m.t, cmd))
	}
	m.programs = append(m.programs, running...)
	for i := 0; i < len(running) && name != ""; i++ {
		running[i].says(name + "-50\n").says("done ")
	}
	return func() {
		for _, p := range running {
			p.signal(syscall.SIGTERM).ends(0)
		}
	}
}

func (m *movedJobs) undone() []string {
	var added []string
	done := map[string]bool{}
	for _, p := range m.programs {
		for line := range strings.Lines(string(p.out())) {
			if what, job, _ := strings.Cut(strings.TrimSpace(line), " "); what == "added" {
				added = append(added, job)
			} else if what == "done" {
				done[job] = true
			}
		}
	}
	return slices.DeleteFunc(added, func(job string) bool { return done[job] })
}
