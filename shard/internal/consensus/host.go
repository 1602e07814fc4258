package consensus

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// Host holds the replicas of one node. It does some work for all of them together, because that
// costs less: it sends heartbeats, limits the speed of snapshots, looks for silent nodes, and
// replaces leaders whose nodes have failed.
//
// NewHost creates a host, Start connects it to other nodes, and Open adds replicas. Close stops the
// host's own work. Then close its replicas one by one. Departed, HearReport and InTerm may be
// called before Start.
type Host struct {
	cfg       HostConfig
	network   Network // set by Start, before there are replicas
	replicas  replicas
	elections *elections
	patience  *patience
	snapshots snapshotPace
	turn      snapshotTurn
	disk      diskRoom
	postponed atomic.Bool // see PostponeSnapshots
	moves     moves
	keeper    leaseKeeper

	work    tasks.Group
	workers *tasks.Workers // for the goroutines that each entry needs
	ctx     context.Context
	stop    context.CancelFunc
}

// HostConfig is what a host needs from its node. All fields are required.
type HostConfig struct {
	Node      string // its id
	Store     Store
	Log       *slog.Logger
	Heartbeat time.Duration // a leader that is silent for so long is replaced
	DownAfter time.Duration // takes the place of Heartbeat if it is longer, but heartbeats are as frequent as before; may be 0

	SnapshotAfter    uint64        // a log grows by this many entries before the next snapshot; 0: by the size of its state
	SnapshotInterval time.Duration // at least, between two snapshots because of the number of entries; see compact
	LogMemory        int64         // bytes for the indexes of all logs, see logmemory.go; 0 is no limit

	// SnapshotMemory is how many bytes the snapshots that are being written may keep, see preserved. 0 means that the node has no memory
	// limit. Otherwise it also reads its logs lazily, see lazyLogs.
	SnapshotMemory int64

	// MoveRate returns how many bytes per second go to replicas that join.
	MoveRate func() int64
	// Member reports whether a node belongs to the cluster.
	Member func(node string) bool
	// Preferred returns the nodes of a group, the best leader first.
	Preferred func(group uint64) []string
	// Leaving reports whether this node should not win elections any more.
	Leaving func() bool
	// LeaderChanged is called when a replica may know another leader. It must not block, and may be nil.
	LeaderChanged func()
	// Confirm asks the host on another node whether it is InTerm, for each claim. Lease asks it to
	// GrantLeases. Both return nothing if there is no answer. Confirmed and Recall call Confirmed and
	// ReturnLease there.
	Confirm   func(ctx context.Context, node string, claims []Claim) []bool
	Lease     func(ctx context.Context, node string, claims []Claim) []uint64
	Confirmed func(ctx context.Context, node string, group, term uint64) (age time.Duration, free string, ok bool)
	Recall    func(ctx context.Context, node string, group, term uint64) bool
	// AskBlank calls AppendBlank of the host on another node. It may be nil.
	AskBlank func(ctx context.Context, node string, group uint64)
	// LogStatus calls LogStatus there. It returns zero if there is no answer. It may be nil.
	LogStatus func(ctx context.Context, node string, group uint64) LogStatus
	// AskSnapshot calls AnswerSnapshot there. Only cold replicas need it.
	AskSnapshot func(ctx context.Context, node string, c SnapshotCall) (SnapshotAnswer, error)
	// TermStarts calls TermStarts there. Only replicas with Config.OnConflict need it.
	TermStarts func(ctx context.Context, node string, group uint64) []witness.Entry
	// Report sends a report to the host on another node, which gets it by HearReport.
	Report func(ctx context.Context, node string, report []byte) error
}

// Transport carries the messages of one replica. It is an alias, so that a network can return it without importing this package.
type Transport = interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
	// StepDown makes the replica a follower.
	StepDown(term uint64) error
	// ReportUnread tells a leader with each stored append whether nobody reads the follower. It uses the answer's NoRetryBackoff, which
	// Raft heeds only in a refusal.
	ReportUnread(unread func() bool)
}

// Network carries the messages of replicas. The ids in its methods are those of replicas on this
// node.
type Network interface {
	// Transport returns the transport for one replica's Raft. Messages for which check returns an
	// error do not reach Raft.
	Transport(id raft.ServerID, check func(from string, message any) error) Transport
	// StartElection makes a replica a candidate at once. It must be a follower on this node.
	StartElection(id raft.ServerID) error
	// AwaitHandled waits until a replica has handled all messages that have arrived for it, or
	// until ctx ends. The replica must have had a leader.
	AwaitHandled(ctx context.Context, id raft.ServerID) error
	// StartLogAfter says that a replica's log now starts after a snapshot whose last entry has this
	// index and term. The next entries follow the snapshot, whatever the log holds there.
	StartLogAfter(id raft.ServerID, index, term uint64)
}

// Store keeps the state of replicas on disk.
type Store interface {
	// OpenReplica opens the storage of a replica. MarkBorn records that the replica was set up
	// here, and Born reports it. A replica that is empty but was set up before has lost its state.
	// It must not vote.
	OpenReplica(group, generation uint64) (*storage.Replica, error)
	Born(group, generation uint64) bool
	MarkBorn(group, generation uint64) error
	// These tell and use the room on the disk. storage.Dir documents them.
	Room() storage.Room
	DiskSize() int64
	MaxBytes() int64
	KeepSpare(bytes int64)
}

// NewHost returns a host without replicas.
func NewHost(cfg HostConfig) *Host {
	h := &Host{cfg: cfg, replicas: replicas{open: map[uint64]*Replica{}}, moves: moves{perSecond: cfg.MoveRate, turn: make(chan struct{}, 1)}}
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.workers = tasks.NewWorkers(h.ctx)
	h.snapshots.preserved.limit = cfg.SnapshotMemory
	h.snapshots.hurried = cfg.MoveRate
	h.turn.own = make(chan struct{}, 1)
	h.patience = newPatience(cfg.Heartbeat, cfg.DownAfter)
	h.elections = newElections(h)
	return h
}

// Start connects the host to other nodes, and starts its work.
func (h *Host) Start(network Network) {
	h.network = network
	h.disk.bounded = h.cfg.Store.MaxBytes() > 0
	h.patience.tick() // so that the next tick finds a pause before it
	h.work.Start(h.beat)
	h.work.Start(h.checkTimeouts)
	h.work.Start(h.scrub)
}

// beat makes all leaders on this node have their heartbeats ready when the network sends them. Raft
// itself waits a random time before each heartbeat, for each group and follower. That would wake up
// the process many times. At the same moments, beat checks for silent leaders.
//
// If a disk hangs, its Raft instance can block this loop, but nothing else. Raft's own timers still
// run.
func (h *Host) beat() {
	silence := newSilence(h.elections)
	for tasks.Pause(h.ctx, UntilNext(h.patience.beat)) {
		open := h.replicas.all()
		silence.look(open)
		h.elections.forgetStrangers()
		for _, r := range open {
			r.leadership.pace()
		}
		h.checkDisk(open)
		for _, r := range open {
			r.maintain()
		}
	}
}

// checkTimeouts runs at the same moments as beat. Nothing blocks it, so it is late only if the process has not run.
func (h *Host) checkTimeouts() {
	for tasks.Pause(h.ctx, UntilNext(h.patience.beat)) {
		before := h.patience.limit()
		h.patience.tick()
		if after := h.patience.limit(); after > before {
			h.cfg.Log.Info("nodes stall repeatedly, so a failover waits longer for a while; check their CPU and network", "duration", after.Round(time.Millisecond))
		} else if after < before && after == h.patience.least {
			h.cfg.Log.Info("nodes no longer stall", "duration", after)
		}
		for _, r := range h.replicas.all() {
			r.timeouts.check()
		}
	}
}

// Departed must be called with gone true when the process of a node has ended, and with gone false
// when the node is back. It does not block.
func (h *Host) Departed(node string, gone bool) { h.elections.departed(node, gone) }

// HearReport handles a report of another node's host about a third node.
func (h *Host) HearReport(from string, report []byte) error { return h.elections.hear(from, report) }

// InTerm reports whether this node's replica of a group is in the term that the leader of that term
// claims, from another node. That confirms the leader. quiet is its node's quiet connection to this
// one, or 0.
func (h *Host) InTerm(c Claim, leader string, quiet uint64) bool {
	r := h.replicas.of(c.Group)
	return r != nil && r.leases.confirm(c.Term, leader, quiet)
}

// confirms asks a voter on another node whether a claim is true.
func (h *Host) confirms(ctx context.Context, node string, c Claim) bool {
	yes := h.cfg.Confirm(ctx, node, []Claim{c})
	return len(yes) == 1 && yes[0]
}

// Leader returns the node that leads a group, as far as the replica here knows, or "".
func (h *Host) Leader(group uint64) string {
	if r := h.replicas.of(group); r != nil {
		return r.Leader()
	}
	return ""
}

// Leaderless reports whether any replica on this node knows of no leader.
func (h *Host) Leaderless() bool {
	return slices.ContainsFunc(h.replicas.all(), func(r *Replica) bool { return r.Leader() == "" })
}

// Close stops the host's own work, and waits for its end.
func (h *Host) Close() error {
	h.stop()
	return errors.Join(h.work.Close(context.Background()), h.elections.reporting.Close(context.Background()))
}

// replicas are the open replicas of a host, one per group.
type replicas struct {
	mu   sync.RWMutex
	open map[uint64]*Replica // by group
}

func (rs *replicas) add(r *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.open[r.group] = r
}

func (rs *replicas) remove(r *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.open[r.group] == r {
		delete(rs.open, r.group)
	}
}

// of returns this node's replica of a group, or nil.
func (rs *replicas) of(group uint64) *Replica {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.open[group]
}

func (rs *replicas) all() []*Replica {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return slices.SortedFunc(maps.Values(rs.open), func(a, b *Replica) int { return cmp.Compare(a.group, b.group) })
}

// large counts the replicas whose state is not small.
func (rs *replicas) large() (n int) {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	for _, r := range rs.open {
		if r.stateBytes != nil {
			n++
		}
	}
	return n
}
