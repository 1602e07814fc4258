package requests

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// watchdog does to a process what a container's limit does: it kills it once its anonymous memory exceeds the limit. The kernel keeps
// the peak, so the watchdog also notices an excess between two looks.
type watchdog struct {
	process *cluster.Process
	limit   int
	done    chan struct{}

	mu    sync.Mutex
	files int // the most bytes of mapped files that were in memory. The kernel can drop those, so they do not count
	peak  int
}

// watch returns a watchdog that ends with the process.
func watch(process *cluster.Process, limit int) *watchdog {
	w := &watchdog{process: process, limit: limit, done: make(chan struct{})}
	go w.run()
	return w
}

func (w *watchdog) run() {
	defer close(w.done)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-w.process.Ended():
			return
		case <-tick.C:
		}
		if w.look() > w.limit {
			w.process.Kill()
		}
	}
}

// look returns the peak of the anonymous memory.
func (w *watchdog) look() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.process.Running() {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", w.process.Pid())) // it may have ended just now
		w.files = max(w.files, statusBytes(string(status), "RssFile:"))
		w.peak = max(w.peak, statusBytes(string(status), "VmHWM:")-w.files)
	}
	return w.peak
}

// check returns an error if the process has exceeded its limit, or has ended.
func (w *watchdog) check() error {
	if peak := w.look(); peak > w.limit {
		return fmt.Errorf("it took %d of %d MiB", peak/mib, w.limit/mib)
	}
	if !w.process.Running() {
		return fmt.Errorf("it has ended:\n%s", cluster.Tail(w.process.Log()))
	}
	return nil
}

// kill ends the process and its watchdog.
func (w *watchdog) kill() {
	w.process.Kill()
	<-w.done
}

func statusBytes(status, name string) int {
	_, rest, _ := strings.Cut(status, name)
	number, _, _ := strings.Cut(rest, "kB")
	size, _ := strconv.Atoi(strings.TrimSpace(number)) // a process that has ended has no sizes
	return size * kib
}
