package fitness

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/priority"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// checkPeriod is the time between two checks of the links, the ports and the processors.
const checkPeriod = 6 * timing.Tick

// Config is what a [Watch] needs from its node.
type Config struct {
	Self       string
	Log        *slog.Logger
	Map        func() *placement.Map
	View       func() *roster.View
	Priority   *priority.Setting
	Master     func() string // the node that all groups follow, or ""
	Disk       DiskConfig
	Links      LinkConfig
	Processors ProcessorConfig
	ProbePort  PortProbe // may be nil
	// OnChange is called when the fitness or the probes have changed, and OnRanks when other leaders may be better. They must not block.
	OnChange, OnRanks func()
	// Record adds a handover to the events of the cluster.
	Record func(context.Context, meta.Handover)
}

// Watch judges its node, and ranks all nodes. It needs Run. Any goroutine may use it.
type Watch struct {
	cfg        Config
	disk       diskWatch
	links      linkWatch
	ports      portWatch
	processors processorWatch
	probations probations
	handovers  chan meta.Handover // that are not recorded yet

	mu        sync.Mutex
	published clusterop.Fitness
}

// New returns the watch of a sound node.
func New(cfg Config) *Watch {
	w := &Watch{
		cfg:        cfg,
		disk:       diskWatch{DiskConfig: cfg.Disk},
		links:      linkWatch{LinkConfig: cfg.Links, self: cfg.Self, cluster: cfg.Map},
		ports:      portWatch{self: cfg.Self, cluster: cfg.Map, view: cfg.View, probe: cfg.ProbePort},
		processors: processorWatch{ProcessorConfig: cfg.Processors},
		probations: probations{byNode: map[string]*absences{}},
		handovers:  make(chan meta.Handover, 1),
	}
	w.links.mayLead = w.mayLead
	w.processors.ranking = w.Ranking
	w.processors.isMaster = func() bool { return cfg.Master() == cfg.Self }
	return w
}

// Run checks the node until ctx ends. A check can wait for a disk or for other nodes, so each has its own goroutine.
func (w *Watch) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { w.repeat(ctx, samplePeriod, w.disk.check) })
	running.Go(func() { w.repeat(ctx, checkPeriod, w.checkLinks) })
	running.Go(func() { w.repeat(ctx, checkPeriod, w.checkPorts) })
	running.Go(func() { w.repeat(ctx, checkPeriod, w.checkProcessors) })
	running.Go(func() { w.recordHandovers(ctx) })
	w.followRoster(ctx)
}

// repeat tells check how long its goroutine has had to wait for the CPU.
func (w *Watch) repeat(ctx context.Context, period time.Duration, check func(ctx context.Context, cpuWait time.Duration)) {
	for {
		pause := consensus.UntilNext(period)
		due := time.Now().Add(pause)
		if !tasks.Pause(ctx, pause) {
			return
		}
		check(ctx, time.Since(due))
		w.publish()
	}
}

func (w *Watch) checkLinks(ctx context.Context, _ time.Duration) {
	if !w.cfg.Map().Nodes.IsWitness(w.cfg.Self) {
		w.links.check(ctx)
	}
}

func (w *Watch) checkPorts(ctx context.Context, _ time.Duration) {
	changed := w.ports.check(ctx)
	if changed {
		w.cfg.OnChange()
	}
	w.ports.noteOwn(w.cfg.View().Members[w.cfg.Self])
}

func (w *Watch) checkProcessors(ctx context.Context, _ time.Duration) { w.processors.check(ctx) }

func (w *Watch) followRoster(ctx context.Context) {
	for {
		view := w.cfg.View()
		w.probations.note(view.Members)
		w.ports.noteOwn(view.Members[w.cfg.Self])
		w.publish()
		select {
		case <-ctx.Done():
			return
		case <-view.Changed:
		}
	}
}

// publish logs a new fitness, and passes it on.
func (w *Watch) publish() {
	w.mu.Lock()
	defer w.mu.Unlock()
	before, now := w.published, w.Own()
	if now == before {
		return
	}
	w.published = now
	switch {
	case now.Fault == before.Fault:
	case now.Fault == "":
		w.cfg.Log.Info("this node is fit to lead again")
	default:
		w.cfg.Log.Info("other nodes are fitter to lead than this one", "reason", now.Reason)
	}
	switch {
	case now.Spreads == before.Spreads:
	case now.Spreads:
		w.cfg.Log.Info("this node spreads the groups that it leads", "reason", w.processors.finding.current().Reason)
	default:
		w.cfg.Log.Info("this node takes back the groups that it has spread")
	}
	w.cfg.OnChange()
	w.cfg.OnRanks()
}

// Own returns the fitness of this node, with its worst fault. One whose cause is gone comes after the others, but before a distance.
func (w *Watch) Own() (own clusterop.Fitness) {
	for _, found := range []clusterop.Fitness{w.ports.finding.current(), w.disk.fitness(), w.links.finding.current()} {
		isPresent := found.Fault != "" && found.Fault != clusterop.Distance && !found.Recovering
		if own.Fault == "" || own.Recovering && isPresent {
			own = found
		}
	}
	own.Spreads = w.processors.spreads()
	own.PriorityOffset = int(w.cfg.Priority.Get() - clusterop.DefaultPriority)
	return own
}

// Impaired reports whether writes at this node may take long.
func (w *Watch) Impaired() bool {
	return rankOf(clusterop.Fitness{Fault: w.Own().Fault}, false).tier != sound
}

// DiskSlow reports whether the disk needs attention. No other node hands its leadership to this one then.
func (w *Watch) DiskSlow() bool { return w.disk.slow() }

// WriteTime returns how long recent writes to disk took, at least 1 µs. It is 0 if there were none.
func (w *Watch) WriteTime() time.Duration { return w.disk.writeTime() }

// ProcessorLoad returns how many percent of the node's processors were taken in the last seconds, or nil if that is not known.
func (w *Watch) ProcessorLoad() *int {
	if w.processors.Load == nil {
		return nil
	}
	return new(int(w.processors.percent.Load()))
}

// HasSpareProcessors reports whether less than half of them were taken in the last second. It is false if that is not known.
func (w *Watch) HasSpareProcessors() bool { return w.processors.spare.Load() }

// Measure answers another node that compares its links.
func (w *Watch) Measure(ctx context.Context, q Question) Measurement { return w.links.measure(ctx, q) }

// Probes returns the state of the ports that this node probes.
func (w *Watch) Probes() []roster.Probe { return w.ports.current() }

// Probation returns how long another node should not lead yet, because it keeps failing.
func (w *Watch) Probation(node string) time.Duration { return w.probations.left(node) }

// Ranking returns the present order of the nodes.
func (w *Watch) Ranking() Ranking {
	members, own := w.cfg.View().Members, w.Own()
	return Ranking{
		self: w.cfg.Self, cluster: w.cfg.Map(),
		fitness: func(node string) clusterop.Fitness {
			if node == w.cfg.Self {
				return own
			}
			return members[node].Fitness
		},
		running:     func(node string) bool { return node == w.cfg.Self || members[node].Running },
		onProbation: func(node string) bool { return w.Probation(node) > 0 && node != w.cfg.Master() },
	}
}

// mayLead reports whether another node could take over from this one.
func (w *Watch) mayLead(node string) bool {
	m := w.cfg.View().Members[node]
	return m.Ready && !m.Down && !w.cfg.Map().Nodes.IsWitness(node) && !w.Ranking().Shuns(node)
}

// NoteHandover records why this node has handed over a group, unless the successor has the same rank. It does not block.
func (w *Watch) NoteHandover(to string) (why string) {
	why = w.Ranking().Why(to, w.cfg.Self)
	if why == "" {
		return ""
	}
	select {
	case w.handovers <- meta.Handover{From: w.cfg.Self, To: to, Why: why}:
	default: // one event stands for all groups
	}
	return why
}

func (w *Watch) recordHandovers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case handover := <-w.handovers:
			w.cfg.Record(ctx, handover)
			tasks.Pause(ctx, checkPeriod)
		}
	}
}
