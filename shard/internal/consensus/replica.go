package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/witness"
)

// Machine is a replica's state machine.
type Machine interface {
	raft.BatchingFSM
	// Load reads a snapshot completely, and leaves the present state as it is. It returns the index
	// of the snapshot's last entry, and a function that replaces the present state by the
	// snapshot's.
	Load(snapshot io.Reader) (index uint64, install func() error, err error)
	// Applied is the last index that the state shows. Wait waits until the state shows an index.
	Applied() uint64
	Wait(ctx context.Context, index uint64) error
}

// Audit compares the state of a replica with those of the others.
type Audit interface {
	// Approve is called before a snapshot of the state at an index is written. An error prevents that.
	Approve(ctx context.Context, index uint64) error
	// Agreed returns the last index at which all states are known to have been equal.
	Agreed() uint64
}

// Config configures a replica.
type Config struct {
	Group      uint64
	Generation uint64
	Members    Members // the first members of the group, for a new replica
	Joining    bool    // the group exists, and its leader will make this replica a member
	Machine    Machine
	Cold       bool // the replica loads no state until WakeFromDisk, see cold.go

	// IsCold reports whether the replica on a node should be cold. Nil means that none should.
	IsCold func(node string) bool
	// Audit may be nil.
	Audit Audit

	// Received is called with each command before it is stored in the log, unless it is nil. It must
	// not block.
	Received func(index uint64, command []byte)
	// Unread reports whether this follower may learn late that the entries in its log are committed. It must not block. Nil is never.
	Unread func() bool
	// Readable returns an error if Machine cannot read a command. Nil means that it can read any.
	Readable func(command []byte) error
	// Blank returns a command that changes nothing. A new leader begins its term with it, because
	// Machine does not see Raft's own no-ops.
	Blank func() []byte
	// First returns the first command of a new leader's term. Nil is Blank.
	First func() []byte
	// StateBytes returns the size of the state. Nil means that the state is small.
	StateBytes func() int64
	// Retention returns how many bytes of entries the log may keep for an archive, see [Replica.Retain]. Nil keeps none.
	Retention func() int64
	// AskIndex asks the leader's node for its read index. Within needs it.
	AskIndex func(ctx context.Context, leader string) (uint64, error)

	// Witnessed is what other nodes have seen of this node's replicas. Open refuses a replica that has less.
	Witnessed []witness.Progress
	// Sole says that the group has no other voter. Then the replica starts even if its log has lost its end.
	Sole bool
	// OnConflict is called once if a leader lacks entries that are committed here. The replica then refuses all messages. It must not
	// block. With nil, the replica trusts every leader.
	OnConflict func()
	// RecoveryGap, unless it is 0, is a number of entries by which only a recovered leader is ahead. Such a leader may lack entries.
	RecoveryGap uint64
}

// Replica is a member of one group on this node: an instance of Raft and what belongs to it. It
// knows whether it leads, and whether it is ready to lead. A new leader is ready once it has
// applied the first entry of its own term. Before that it must not answer.
type Replica struct {
	instance
	first func() []byte // see Config; never nil

	// Leading and proposing.
	leadership *leadership
	timeouts   *timeouts
	announcer  *announcer
	ownTerms   ownTerms
	refusals   refusals
	applying   applying
	stall      stallWatch
	closeness  closeness

	// Reads. Writes wait for the holders.
	leases  *readLeases
	holders *holders

	// Snapshots, and replicas whose state is only on disk.
	compactor *compactor
	scrubber  *scrubber
	coldLog   *coldLog
	fetcher   *fetcher
	loans     *loans
	wakeups   *wakeups
	dormant   atomic.Pointer[Dormancy] // nil while the state is loaded
	mayWake   atomic.Bool              // see AcceptSnapshots

	// Starting and joining.
	end       uint64        // the last index of the log at the start
	caughtUp  atomic.Bool   // see CaughtUp
	settling  atomic.Uint64 // the end of the leader's log at the last call of Settle
	admission *admission
	commits   commitGuard
	witnessed witness.Register

	wg   sync.WaitGroup // leadership.watch
	stop context.CancelFunc
}

// Open starts a replica. At its first start, the group has the given members.
func (h *Host) Open(c Config) (*Replica, error) {
	st, err := h.cfg.Store.OpenReplica(c.Group, c.Generation)
	if err != nil {
		return nil, fmt.Errorf("open replica of group %d: %w", c.Group, err)
	}
	r := &Replica{
		instance: instance{
			host:       h,
			group:      c.Group,
			node:       h.cfg.Node,
			id:         raft.ServerID(placement.Replica{Node: h.cfg.Node, Generation: c.Generation}.ServerID(c.Group)),
			log:        h.cfg.Log.With("group", c.Group),
			store:      st,
			machine:    c.Machine,
			large:      largeMachineOf(c.Machine),
			blank:      c.Blank,
			stateBytes: c.StateBytes,
		},
		first: c.First,
	}
	if r.first == nil {
		r.first = r.blank
	}
	voters := c.Members.Voters
	first := len(voters) > 0 && voters[0].Node == r.node && (len(voters) == 1 || !h.cfg.Store.Born(c.Group, c.Generation))
	if err := r.start(c); err != nil {
		return nil, errors.Join(err, st.Close())
	}
	h.replicas.add(r)
	if first {
		h.work.Start(func() { h.electFirst(r, voters) })
	}
	return r, nil
}

func (r *Replica) start(c Config) error {
	opened := time.Now()
	history, err := r.checkStored(c)
	if err != nil {
		return err
	}
	r.connect(c, history)
	conf := raftConfig(r.id, r.host.cfg, raftLogger(r.log))
	err = r.openLog(c, conf)
	if err == nil {
		r.buildParts(c, opened)
		err = r.startRaft(conf)
	}
	if err != nil { // the node may run on, and nobody would answer
		return errors.Join(err, r.transport.Close())
	}
	return nil
}

// connect builds what admit needs, and then the transport. Messages can arrive from then on.
func (r *Replica) connect(c Config, history witness.History) {
	r.admission = &admission{group: r.group, floor: firstTerm(c.Generation), readable: c.Readable, store: r.store, log: r.log}
	r.commits = commitGuard{
		store: r.store, term: r.admission.term, onConflict: c.OnConflict, recoveryGap: c.RecoveryGap, history: history,
		termStarts: func(node string) []witness.Entry { return r.host.cfg.TermStarts(r.host.ctx, node, r.group) },
	}
	r.holders = newHolders(func() []raft.Server {
		if started := r.admission.running.Load(); started != nil {
			return servers(started, func(s raft.Server) bool { return s.ID != r.id })
		}
		return nil
	}, r.recall)
	r.votes = &voteStore{store: r.store, self: r.id, state: r.admission.state, entered: func() { r.timeouts.enterTerm() }}
	r.transport = r.host.network.Transport(r.id, r.admit)
	r.timeouts = newTimeouts(&r.instance)
	if c.Unread != nil {
		r.transport.ReportUnread(c.Unread)
	}
}

// openLog also bootstraps a new replica, and finds out whether an old one is dormant.
func (r *Replica) openLog(c Config, conf *raft.Config) (err error) {
	if err := bootstrap(conf, c, r.host.cfg.Store, r.store, r.transport); err != nil {
		return err
	}
	if r.end, err = r.store.Logs.LastIndex(); err != nil {
		return fmt.Errorf("find the end of group %d's log: %w", r.group, err)
	}
	r.logs = newAheadLogs(gapLogs{r.store.Logs}, c.Received, func() bool {
		started := r.admission.running.Load() // r.raft is set only after its main loop has started
		return started != nil && started.State() == raft.Leader
	}, r.nudge)
	r.logs.retention.most = c.Retention
	r.logs.retention.entryBytes = r.store.EntryBytes
	r.logs.retention.deficit = r.host.diskDeficit
	r.logs.retention.pressure = tasks.NewSignal()
	r.logs.writers.Workers, r.calls.Workers = r.host.workers, r.host.workers
	dormant, err := loadDormancy(r.store)
	if err != nil {
		return fmt.Errorf("find out whether group %d's replica is dormant: %w", r.group, err)
	}
	if c.Cold && dormant == nil {
		dormant = new(Dormancy)
	}
	r.dormant.Store(dormant)
	r.large.UseLog(r.command)
	return nil
}

// buildParts must be called before Raft starts, because Raft restores the newest snapshot at once.
func (r *Replica) buildParts(c Config, opened time.Time) {
	in := &r.instance
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.votes.closed = r.ctx.Done()
	r.announcer = newAnnouncer(r.transport, r.id, r.followers, func() uint64 { return r.raft.LastIndex() })
	r.leadership = newLeadership(in, r.announcer, r.Dormant, r.beginTerm)
	r.leases = newReadLeases(in, r.leadership, r.holders, c, opened)
	r.compactor = newCompactor(r, c.Audit)
	r.scrubber = &scrubber{instance: in, compactor: r.compactor, replica: r}
	r.coldLog = &coldLog{instance: in, compactor: r.compactor, commits: &r.commits, dormant: &r.dormant, woken: r.leadership.changed.Send}
	r.coldLog.cold.Store(c.Cold)
	r.fetcher = &fetcher{instance: in, compactor: r.compactor, scrubber: r.scrubber, coldLog: r.coldLog, storing: make(chan struct{}, 1)}
	r.loans = &loans{instance: in}
	r.wakeups = &wakeups{instance: in}
}

func (r *Replica) startRaft(conf *raft.Config) (err error) {
	snapshots := &provenSnapshots{SnapshotStore: r.store.Snapshots, logs: r.logs, machine: r.machine, refuses: r.refusesSnapshots, cold: r.Cold, log: r.log}
	fsm := &replicaFSM{BatchingFSM: r.machine, replica: r, snapshots: snapshots}
	var m *moves
	if r.stateBytes != nil {
		m = &r.host.moves
	}
	outgoing := replicationTransport{newReleasedTransport(r.ctx, r.transport, r.logs, r.holders, m, r.commitLimit), r.admission.term, r}
	logs := lazyLogs{LogStore: r.logs, end: r.end, recovered: r.store.RecoveredCommand}
	if r.host.cfg.SnapshotMemory > 0 {
		logs.recent = r.store.RecentCommand
	}
	r.raft, err = newRaft(conf, fsm, logs, r.votes, snapshots, outgoing)
	if err != nil {
		r.stop()
		return fmt.Errorf("start Raft of group %d: %w", r.group, cmp.Or(snapshots.damage(), err))
	}
	if err := r.config.attach(r.raft); err != nil {
		r.stop()
		return errors.Join(err, r.raft.Shutdown().Error())
	}
	r.timeouts.start()
	r.admission.running.Store(r.raft)
	r.raft.RegisterObserver(raft.NewObserver(nil, false, r.leadership.observe))
	r.raft.RegisterObserver(raft.NewObserver(nil, false, r.votes.observe))
	r.wg.Go(r.leadership.watch)
	return nil
}

// admit returns an error for a message that must not reach Raft, and notes what the others tell.
func (r *Replica) admit(from string, message any) error {
	if err := r.admission.check(from, message); err != nil {
		return err
	}
	if err := r.commits.check(from, message); err != nil {
		return err
	}
	r.host.patience.heard(from)
	if _, preVote := message.(*raft.RequestPreVoteRequest); preVote && r.votes.storing.Load() {
		return errVoting // Raft would grant it afterwards, and a second candidate would split the vote
	}
	if m, append := message.(*raft.AppendEntriesRequest); append {
		r.witnessLeader(from, m)
		r.holders.tell(m.LeaderCommitIndex)
	} else if started := r.admission.running.Load(); started != nil {
		vouch(started, message)
	}
	return nil
}

// idleAppends is how often Raft tells idle followers what is committed. Raft waits up to twice as
// long, at random. This covers what announcer and nudge miss.
const idleAppends = 2 * time.Second

func raftConfig(id raft.ServerID, c HostConfig, log hclog.Logger) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = id
	conf.HeartbeatTimeout = raftTimeout(c.Heartbeat)
	conf.ElectionTimeout = raftTimeout(c.Heartbeat)
	conf.LeaderLeaseTimeout = 3 * Beat(c.Heartbeat) // see timeouts, which changes these three
	conf.CommitTimeout = idleAppends
	conf.SnapshotInterval, conf.SnapshotThreshold = 24*time.Hour, math.MaxUint64 // never: compact takes the snapshots
	conf.Logger = log
	conf.NoLegacyTelemetry = true // nobody reads these metrics, and each append would build their names
	conf.ShutdownOnRemove = false // the map tells when a replica ends
	conf.BatchApplyCh = true      // Apply does not wait for the log's disk, so one group does not delay the others
	return conf
}

// Group returns the id of the replica's group.
func (r *Replica) Group() uint64 { return r.group }

// Applied returns the last index that the replica's state shows.
func (r *Replica) Applied() uint64 { return r.machine.Applied() }

// maintain is called at every beat.
func (r *Replica) maintain() {
	r.compactor.maintain()
	if r.Cold() {
		r.fetcher.maintain()
	}
	r.loans.endIdle()
	r.witnessed.Retain(r.host.cfg.Member)
	if r.commits.unsaved.Load() {
		r.calls.Start(r.commits.save)
	}
	r.leadership.maintain()
}

// beginTerm prepares the parts for a term that this replica has won, and proposes its first entry. When that is applied, all entries of
// earlier terms are applied too. A dormant replica proposes nothing.
func (r *Replica) beginTerm(term uint64) (index uint64, ok bool) {
	r.holders.lead(term)
	if r.Dormant() != nil {
		return 0, false
	}
	r.ownTerms.begin(term)
	r.calls.Start(func() { r.leases.inherit(term) })
	r.leadership.inherited.Store(r.raft.LastIndex())
	first := r.Do(r.ctx, r.first())
	if first.Err != nil {
		r.log.Debug("could not take over", "term", term, "err", first.Err)
		return 0, false
	}
	return first.Index, true
}

// Close stops the replica. It waits first until Raft has answered open requests, because Raft may
// never answer them after it was told to stop.
func (r *Replica) Close() error {
	r.host.replicas.remove(r)
	r.leases.close()
	r.stop()
	ctx, cancel := context.WithTimeout(context.Background(), WriteTimeout)
	defer cancel()
	if err := r.calls.Close(ctx); err != nil {
		r.log.Info("the replica is closed, although Raft or other nodes have not answered all requests", "err", err)
	}
	r.logs.close() // the state machine may be waiting for a disk that hangs
	r.holders.close()
	stopped := r.raft.Shutdown()
	err := r.transport.Close() // Raft may be waiting for the rest of a snapshot
	err = errors.Join(err, stopped.Error())
	r.logs.wait()
	r.announcer.close()
	r.wg.Wait()
	r.commits.save()
	r.loans.close()
	return errors.Join(err, r.store.Close())
}
