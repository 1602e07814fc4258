// Package masterhook calls a program or a URL when the master changes, as Redis Sentinel calls its client-reconfig-script.
//
// Each target has a queue for each name of the master, and one goroutine serves that queue. So a target that hangs delays no other.
//
// Invariants:
//   - The calls of a queue run one at a time, in the order of the changes.
//   - A newer change ends the retries of an older one, so the last call names the newest master.
//   - Each queue, each attempt and the number of attempts have a bound.
//
// See docs/decisions/0091-sentinel.md.
package masterhook

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxQueued   = 16 // changes in a queue; with more, the oldest is dropped
	maxAttempts = 10 // as in Sentinel
	// The pause before a retry doubles from firstPause to maxPause. Clients have no master meanwhile, so it starts below Sentinel's 30 s.
	firstPause = time.Second
	maxPause   = time.Minute
)

// Change has the arguments of Sentinel's script, in their order.
type Change struct {
	Name     string `json:"name"`
	Role     string `json:"role"`  // leader at the new master, and observer at other nodes
	State    string `json:"state"` // always start, as in Sentinel
	FromIP   string `json:"from_ip"`
	FromPort string `json:"from_port"`
	ToIP     string `json:"to_ip"`
	ToPort   string `json:"to_port"`
}

// Target is what gets the changes.
type Target interface {
	// Call makes one attempt, which has its own time limit. It is repeated after an error, unless that is a [FinalError].
	Call(ctx context.Context, c Change) error
	// String names the target in the log. It has no secret.
	String() string
}

// FinalError is a failure that another attempt would not repair.
type FinalError struct{ error }

// Config configures [Hooks]. All fields are required, but Last and Targets may be empty.
type Config struct {
	Node    string   // the id of this node
	Names   []string // of the master
	Targets []Target
	// Last is the address that Save got before this start. With it, a change while the node was down is reported too.
	Last   string
	Save   func(address string) error
	Logger *slog.Logger
}

// Hooks calls the targets. Any goroutine may use it.
type Hooks struct {
	cfg     Config
	queues  []*queue
	saver   *queue // keeps the disk out of NoteMaster
	ctx     context.Context
	cancel  context.CancelFunc
	serving sync.WaitGroup

	mu     sync.Mutex
	last   string // address
	epoch  uint64
	closed bool
}

// queue holds the changes for one target and one name.
type queue struct {
	target  Target
	name    string
	changes chan Change
	running atomic.Bool
	retries atomic.Bool // a failed call waits for its next attempt
}

// New returns hooks. Call Shutdown or Close in any case.
func New(cfg Config) *Hooks {
	h := &Hooks{cfg: cfg, last: cfg.Last}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	for _, target := range cfg.Targets {
		for _, name := range cfg.Names {
			h.queues = append(h.queues, h.startQueue(target, name))
		}
	}
	h.saver = h.startQueue(saver(cfg.Save), cfg.Names[0])
	return h
}

func (h *Hooks) startQueue(target Target, name string) *queue {
	q := &queue{target: target, name: name, changes: make(chan Change, maxQueued)}
	h.serving.Go(func() { h.serve(q) })
	return q
}

// NoteMaster takes the current master, with the epoch of its election. It does not block. The first master of a new node is no change.
func (h *Hooks) NoteMaster(node, address string, epoch uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || epoch < h.epoch {
		return
	}
	h.epoch = epoch
	if address == h.last {
		return
	}
	change := Change{Role: "observer", State: "start"}
	if node == h.cfg.Node {
		change.Role = "leader"
	}
	change.FromIP, change.FromPort, _ = net.SplitHostPort(h.last) // their nodes have checked both addresses
	change.ToIP, change.ToPort, _ = net.SplitHostPort(address)
	h.enqueueLocked(h.saver, change)
	if h.last != "" {
		for _, q := range h.queues {
			h.enqueueLocked(q, change)
		}
	}
	h.last = address
}

func (h *Hooks) enqueueLocked(q *queue, change Change) {
	change.Name = q.name
	if len(q.changes) == maxQueued {
		select {
		case dropped := <-q.changes:
			h.logFor(q, dropped).Warn("a change of the master is dropped, because its hook is too slow")
		default:
		}
	}
	q.changes <- change
}

func (h *Hooks) logFor(q *queue, c Change) *slog.Logger {
	return h.cfg.Logger.With("hook", q.target.String(), "master_name", c.Name, "address", net.JoinHostPort(c.ToIP, c.ToPort))
}

func (h *Hooks) serve(q *queue) {
	change, open := <-q.changes
	for attempt := 1; open; {
		retry := h.attempt(q, change, attempt)
		q.retries.Store(retry != nil)
		select {
		case <-retry:
			attempt++
		case change, open = <-q.changes:
			attempt = 1
		}
		q.retries.Store(false)
	}
}

// attempt calls the target once. It returns the timer for the next attempt, or nil.
func (h *Hooks) attempt(q *queue, change Change, number int) <-chan time.Time {
	q.running.Store(true)
	err := q.target.Call(h.ctx, change)
	q.running.Store(false)
	log := h.logFor(q, change)
	_, isFinal := errors.AsType[FinalError](err)
	switch {
	case err == nil && q == h.saver:
	case err == nil:
		log.Info("the hook for the new master has run")
	case isFinal || number == maxAttempts || h.isClosed():
		log.Error("the hook for the new master has failed, and is not repeated", "total", number, "err", err)
	default:
		pause := min(firstPause<<(number-1), maxPause)
		log.Warn("the hook for the new master has failed, and is repeated unless the master changes", "pause", pause, "err", err)
		return time.After(pause)
	}
	return nil
}

func (h *Hooks) isClosed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closed
}

// Pending returns how many calls are running, and how many have not ended. As in Sentinel, the latter include the former.
func (h *Hooks) Pending() (running, unfinished int) {
	for _, q := range h.queues {
		unfinished += len(q.changes)
		if q.running.Load() {
			running++
		} else if q.retries.Load() {
			unfinished++
		}
	}
	return running, unfinished + running
}

// Shutdown gives each queued change one attempt, until ctx ends. Then it ends the running calls, and waits for them.
func (h *Hooks) Shutdown(ctx context.Context) {
	stop := context.AfterFunc(ctx, h.cancel)
	defer stop()
	h.closeQueues()
	h.serving.Wait()
	h.cancel()
}

// Close ends the running calls, and waits for them. It may be called again.
func (h *Hooks) Close() {
	h.closeQueues()
	h.cancel()
	h.serving.Wait()
}

func (h *Hooks) closeQueues() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	h.closed = true
	close(h.saver.changes)
	for _, q := range h.queues {
		close(q.changes)
	}
}

// saver is the target for Config.Save.
type saver func(address string) error

func (s saver) Call(_ context.Context, c Change) error { return s(net.JoinHostPort(c.ToIP, c.ToPort)) }
func (s saver) String() string                         { return "the node's settings" }
