package consensus

import (
	"errors"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's timers are fixed, and count the time in which the process stood still. This file makes them follow the node's patience and the
// speed of its disk. See docs/decisions/0100-slow-machines.md.
//
//   - A leader steps down when a majority has been silent for the node's patience. Raft's own check is off.
//   - A follower whose timer has expired during a pause asks for no pre-votes.
//   - An election gets time for its syncs, and twice as long after each term without a leader. Reports of the old leader's
//     silence start no other election meanwhile.

const (
	syncsPerVote = 2
	// electionSyncs is the time for an election, in syncs: a vote at the candidate, one at the voter, and a sync to spare.
	electionSyncs = 2*syncsPerVote + 1
	// maxFirstElection bounds the time for the first election, and for a handover, during which the group takes no writes.
	maxFirstElection = WriteTimeout
	// maxElection bounds the growth. It suffices for any disk that commits within WriteTimeout.
	maxElection = electionSyncs * WriteTimeout
	// never is a timeout that does not expire. Raft multiplies it by three.
	never = time.Duration(math.MaxInt64 / 4)
)

var errPaused = errors.New("this node has stood still, and waits for its leader")

// timeouts are those of one replica. Any goroutine may use them.
type timeouts struct {
	*instance

	mu       sync.Mutex
	started  bool          // Raft runs
	terms    int           // that the replica has entered since it last knew a leader
	entered  time.Time     // the last of these terms
	follower time.Duration // Raft's HeartbeatTimeout
	election time.Duration // Raft's ElectionTimeout
	// answers has the last answer of each follower to this leader. Without one, it has the time of the first check.
	answers map[raft.ServerID]time.Time
}

func newTimeouts(in *instance) *timeouts {
	return &timeouts{instance: in, answers: map[raft.ServerID]time.Time{}}
}

// start is called once Raft runs.
func (t *timeouts) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.started = true
	t.raft.RegisterObserver(raft.NewObserver(nil, false, t.observe))
	t.config.change(func(c *raft.Config) { c.LeaderLeaseTimeout = never }) // check takes its place
}

// observe gets events from Raft. A new leader must have its timeouts before it plans its first heartbeats.
func (t *timeouts) observe(o *raft.Observation) bool {
	if _, changed := o.Data.(raft.LeaderObservation); changed {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.adjustLocked()
	}
	return false // nobody else wants it
}

// enterTerm is called when a new term is stored. A candidate starts its timer after that.
func (t *timeouts) enterTerm() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.answers)
	if t.started {
		t.terms++
		t.entered = time.Now()
		t.adjustLocked()
	}
}

// awaitsVotes reports whether the voters of the present term may still be syncing. A new term would void their votes.
func (t *timeouts) awaitsVotes() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.terms > 0 && time.Since(t.entered) < electionTimeout(0, t.store.SyncTime(), t.terms)
}

// check is called at every beat. It does not block.
func (t *timeouts) check() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adjustLocked()
	term, leads := t.leads()
	if !leads || t.hearsMajorityLocked() {
		return
	}
	if err := t.transport.StepDown(term); err != nil {
		t.log.Debug("the leader hears no majority, but cannot step down yet", "err", err)
	}
}

func (t *timeouts) adjustLocked() {
	leader := t.Leader()
	if leader != "" {
		t.terms = 0
	}
	least := raftTimeout(t.host.cfg.Heartbeat)
	patient := raftTimeout(t.host.patience.limit())
	election := electionTimeout(least, t.store.SyncTime(), t.terms)
	follower := max(patient, election) // an earlier timer would bring a rival to the candidate that the reports have chosen
	switch leader {
	case "":
		follower = election
	case t.node:
		follower = least // a leader derives the pauses between its heartbeats from it
		election = max(election, min(patient, maxFirstElection))
	}
	if follower == t.follower && election == t.election {
		return
	}
	t.follower = follower
	t.election = election
	t.config.change(func(c *raft.Config) {
		c.HeartbeatTimeout = follower
		c.ElectionTimeout = election
	})
}

// electionTimeout returns the time for an election, in the last of some terms without a leader. Failed pre-votes begin no term, so a
// replica that was cut off is as fast as before.
func electionTimeout(least, sync time.Duration, terms int) time.Duration {
	timeout := max(least, min(electionSyncs*sync, maxFirstElection))
	for ; terms > 1 && timeout < maxElection; terms-- {
		timeout = min(2*timeout, maxElection)
	}
	return timeout
}

// answered notes a follower's answer to an append or a heartbeat.
func (t *timeouts) answered(follower raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.answers[follower] = time.Now()
}

func (t *timeouts) hearsMajorityLocked() bool {
	patience := t.host.patience
	voters := t.voters()
	maps.DeleteFunc(t.answers, func(id raft.ServerID, _ time.Time) bool { return !hasID(voters, id) })
	var overdue []string
	silent := 0
	for _, voter := range voters {
		if voter.ID == t.id {
			continue
		}
		if t.answers[voter.ID].IsZero() {
			t.answers[voter.ID] = time.Now()
		}
		silence, _ := patience.since(t.answers[voter.ID])
		if silence >= patience.alarming {
			overdue = append(overdue, nodeOf(voter.ID))
		}
		if silence > patience.limit() {
			silent++
		}
	}
	dispensable := (len(voters) - 1) / 2
	if len(overdue) > dispensable {
		for _, node := range overdue {
			patience.await(node)
		}
	}
	return silent <= dispensable
}

// expiredInPause reports whether only a pause of this process has made the replica give up its leader.
func (t *timeouts) expiredInPause() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.started || t.terms > 0 {
		return false
	}
	silence, paused := t.host.patience.since(t.raft.LastContact())
	return paused && silence <= t.host.patience.limit()
}
