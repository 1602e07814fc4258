package sentinel

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/script"
)

const (
	// electionWait is how long a question waits for a master. A client that got the dead one would pause before it asks again.
	electionWait = time.Second
	electionPoll = 5 * time.Millisecond
	// watchPeriod is the time between two looks for changes other than elections.
	watchPeriod = 150 * time.Millisecond
	// isolatedAfter is how long a node without a master keeps its subscribers. Elections take less.
	isolatedAfter = 3 * time.Second
)

// View is the cluster as this node sees it.
type View struct {
	Master     Instance          // with its address for Redis clients; zero if this node reaches none
	Epoch      uint64            // grows with each election
	Silence    time.Duration     // since the master's last heartbeat
	Quorum     int               // how many nodes elect a master
	Sentinels  []Instance        // the others
	Replicas   []Instance        // with their addresses for Redis clients
	Priorities map[string]int    // of the replicas, by node
	RunIDs     map[string]string // as in INFO of the master and the replicas, by node
	Changed    <-chan struct{}   // closed after an election; may be nil
}

// Instance is a node at one of its ports.
type Instance struct {
	Node    string // id
	Address string // host:port
	Down    bool
}

func (v View) hasMaster() bool { return v.Master.Address != "" }

// sentinelID outlasts restarts, as that of Redis Sentinel does.
func (i Instance) sentinelID() string { return script.SHA(i.Node) }

// hostPort has Redis's words for an address that is not known.
func (i Instance) hostPort() (host, port string) {
	if i.Address == "" {
		return "?", "0"
	}
	host, port, _ = net.SplitHostPort(i.Address) // its node has checked it
	return host, port
}

// inEvent returns the address in the form of events.
func (i Instance) inEvent() string {
	host, port := i.hostPort()
	return host + " " + port
}

// awaitMaster returns the first view with a master, or one without after electionWait.
func (s *Server) awaitMaster() View { return s.awaitMasterUntil(s.ctx) }

func (s *Server) awaitMasterUntil(ctx context.Context) View {
	ctx, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	for {
		if v := s.cfg.View(); v.hasMaster() || !tasks.Pause(ctx, electionPoll) {
			return v
		}
	}
}

func (s *Server) report(v View) report { return newReport(v, s.watcher.remembered(), time.Now()) }

// reportForMonitor waits for an election, but not during an outage: a monitor asks many questions, and has little time.
func (s *Server) reportForMonitor() report {
	lost := s.watcher.remembered().lost
	if !lost.IsZero() && time.Since(lost) >= isolatedAfter {
		return s.report(s.cfg.View())
	}
	return s.report(s.awaitMaster())
}

// event is a message on a channel.
type event struct{ channel, text string }

// watcher turns changes of the view into events.
type watcher struct {
	cfg        *Config
	publish    func(event)
	disconnect func()
	history    atomic.Pointer[history] // nil before the first view

	last    View // with a master
	looked  time.Time
	missing time.Duration // for how long there was no master, at most since the last disconnect
}

func (w *watcher) run(ctx context.Context) {
	for {
		v := w.cfg.View()
		w.note(v, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-v.Changed:
		case <-time.After(watchPeriod):
		}
	}
}

func (w *watcher) note(v View, now time.Time) {
	passed := min(now.Sub(cmp.Or(w.looked, now)), isolatedAfter/2) // a pause of this process is no isolation
	w.looked = now
	w.history.Store(new(w.remembered().after(v, now)))
	if !v.hasMaster() {
		w.noteNoMaster(passed)
		return
	}
	if old := w.last.Master; w.last.hasMaster() && old != v.Master {
		w.cfg.Logger.Info("the master has changed", "peer", v.Master.Node, "term", v.Epoch)
		for _, name := range w.cfg.Names {
			w.publish(event{"+sdown", "master " + name + " " + old.inEvent()}) // node-redis does not listen for the next one
			w.publish(event{"+switch-master", name + " " + old.inEvent() + " " + v.Master.inEvent()})
		}
	}
	for _, other := range v.Sentinels {
		if !other.Down && !slices.Contains(w.last.Sentinels, other) {
			w.announce("+sentinel", "sentinel "+other.sentinelID(), other, v)
		}
	}
	w.noteReplicas(v)
	w.cfg.tellHooks(v)
	w.last = v
	w.missing = 0
}

// remembered may be called from any goroutine.
func (w *watcher) remembered() history {
	if h := w.history.Load(); h != nil {
		return *h
	}
	return history{}
}

// noteNoMaster disconnects subscribers again and again, since those that subscribe meanwhile would hear of no failover either.
func (w *watcher) noteNoMaster(passed time.Duration) {
	w.missing += passed
	if w.missing < isolatedAfter {
		return
	}
	w.disconnect()
	w.missing = 0
}

func (w *watcher) noteReplicas(v View) {
	for _, old := range w.last.Replicas {
		if !old.Down && !slices.Contains(v.Replicas, old) && old.Node != v.Master.Node {
			w.announce("+sdown", "slave "+old.Address, old, v)
		}
	}
	for _, replica := range v.Replicas {
		down := replica
		down.Down = true
		switch {
		case replica.Down:
		case slices.Contains(w.last.Replicas, down):
			w.announce("-sdown", "slave "+replica.Address, replica, v)
		case !slices.Contains(w.last.Replicas, replica) || w.last.Master != v.Master:
			w.announce("+slave", "slave "+replica.Address, replica, v)
		}
	}
}

func (w *watcher) announce(channel, title string, i Instance, v View) {
	for _, name := range w.cfg.Names {
		w.publish(v.eventAbout(name, channel, title, i))
	}
}

// eventAbout returns an event about an instance other than the master. title is its kind and its name.
func (v View) eventAbout(master, channel, title string, i Instance) event {
	return event{channel, title + " " + i.inEvent() + " @ " + master + " " + v.Master.inEvent()}
}
