package sentinel

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/transport/resp/script"
)

const (
	// electionWait is how long a question waits for a master. A client that got the dead one would pause before it asks again.
	electionWait = time.Second
	electionPoll = 5 * time.Millisecond
	// watchPeriod is the time between two looks for changes other than elections.
	watchPeriod = 150 * time.Millisecond
	// isolatedAfter is how long a node without a master keeps its Redis clients. Elections take less.
	isolatedAfter = 3 * time.Second
)

// View is the cluster as this node sees it.
type View struct {
	Master    Instance        // with its address for Redis clients; zero if this node reaches none
	Epoch     uint64          // grows with each election
	Quorum    int             // how many nodes elect a master
	Sentinels []Instance      // the others
	Changed   <-chan struct{} // closed after an election; may be nil
}

// Instance is a node at one of its ports.
type Instance struct {
	Node    string // id
	Address string // host:port
	Down    bool
}

func (v View) hasMaster() bool { return v.Master.Address != "" }

// runID is the same as in INFO of the node's port for Redis.
func (i Instance) runID() string { return script.SHA(i.Node) }

func (i Instance) hostPort() (host, port string) {
	host, port, _ = net.SplitHostPort(i.Address) // its node has checked it
	return host, port
}

// inEvent returns the address in the form of events.
func (i Instance) inEvent() string {
	host, port := i.hostPort()
	return host + " " + port
}

// awaitMaster returns the first view with a master, or one without after electionWait.
func (s *Server) awaitMaster() View {
	ctx, cancel := context.WithTimeout(s.ctx, electionWait)
	defer cancel()
	for {
		if v := s.cfg.View(); v.hasMaster() || !tasks.Pause(ctx, electionPoll) {
			return v
		}
	}
}

// event is a message on a channel.
type event struct{ channel, text string }

// watcher turns changes of the view into events.
type watcher struct {
	cfg     *Config
	publish func(event)

	last View      // with a master
	seen time.Time // when; zero once Isolated was called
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
	if !v.hasMaster() {
		if !w.seen.IsZero() && now.Sub(w.seen) >= isolatedAfter {
			w.seen = time.Time{}
			w.cfg.Logger.Warn("this node reaches no master; its Redis clients are disconnected, so that they ask other nodes")
			w.cfg.Isolated()
		}
		return
	}
	if old := w.last.Master; w.last.hasMaster() && old != v.Master {
		w.cfg.Logger.Info("another node is the master", "peer", v.Master.Node, "term", v.Epoch)
		w.publish(event{"+sdown", "master " + w.cfg.Name + " " + old.inEvent()}) // node-redis does not listen for the next one
		w.publish(event{"+switch-master", w.cfg.Name + " " + old.inEvent() + " " + v.Master.inEvent()})
	}
	for _, other := range v.Sentinels {
		if !other.Down && !slices.Contains(w.last.Sentinels, other) {
			w.publish(event{"+sentinel", "sentinel " + other.runID() + " " + other.inEvent() + " @ " + w.cfg.Name + " " + v.Master.inEvent()})
		}
	}
	w.last, w.seen = v, now
}
