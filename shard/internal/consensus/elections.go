package consensus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// maxReporting is the maximum number of reports that are being sent to other nodes. Further ones
// are dropped. Other nodes then notice the failure themselves, by missing heartbeats.
const maxReporting = 256

// handledWait is how long to wait for replicas that still process messages of a dead node.
const handledWait = reportLife / 2

// elections replaces leaders whose nodes have failed. It sends other nodes what this node sees, and
// gets what they see. When suspicions says so, it makes replicas on this node start an election.
// See docs/decisions/0013-fast-elections.md.
type elections struct {
	host      *Host
	reporting tasks.Group // reports that are being sent

	mu       sync.Mutex
	rule     *suspicions
	sequence uint64              // of the last report
	seen     map[string]sighting // by node
	news     chan struct{}       // closed, and replaced, when a report arrives
}

// sighting is what this node sees of another node.
type sighting struct {
	sequence uint64   // of the last report about it
	ended    bool     // its process has ended
	silent   bool     // see silence
	seconded bool     // see second
	told     []string // the nodes that got the last report that it is gone
}

func (s sighting) gone() bool { return s.ended || s.silent || s.seconded }

func newElections(h *Host) *elections {
	e := &elections{host: h, reporting: tasks.Group{Max: maxReporting}, seen: map[string]sighting{}, news: make(chan struct{})}
	e.sequence = uint64(time.Now().UnixMicro()) // above those of the last process, which other nodes may remember
	e.rule = newSuspicions(h.cfg.Node, e.votersInOrder)
	return e
}

// forgetStrangers removes what is known of nodes that have left the cluster. A new node may have the same name.
func (e *elections) forgetStrangers() {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.seen, func(node string, _ sighting) bool { return !e.host.cfg.Member(node) })
	maps.DeleteFunc(e.rule.nodes, func(node string, _ *suspicion) bool { return !e.host.cfg.Member(node) })
	for _, about := range e.rule.nodes {
		maps.DeleteFunc(about.reports, func(from string, _ datedReport) bool { return !e.host.cfg.Member(from) })
	}
}

// departed notes that a node's process has ended, or is back.
func (e *elections) departed(node string, gone bool) {
	if !e.host.cfg.Member(node) || node == e.host.cfg.Node {
		return
	}
	r := e.see(node, func(seen *sighting) {
		seen.ended = gone
		seen.seconded = false
	})
	switch {
	case gone:
		e.host.patience.forget(node)
		e.host.work.Start(func() {
			r.positions = e.positions(slices.Concat(e.leaderless(node), e.followersOf(node)), false)
			e.publish(r)
		})
	case !r.gone:
		e.publish(r)
	}
}

// silent notes that followers of a node have not heard from it for a while.
func (e *elections) silent(node string, followers []*Replica) {
	r := e.see(node, func(seen *sighting) { seen.silent = true })
	e.host.work.Start(func() {
		r.positions = e.positions(followers, true)
		if e.unheard(node, followers) { // nor in any message that was still waiting
			e.publish(r)
		}
	})
}

// unheard reports whether all followers of a node have waited too long for it. A process that has ended gets no extra patience.
func (e *elections) unheard(node string, followers []*Replica) bool {
	limit := e.host.patience.limit()
	if e.hasEnded(node) {
		limit = e.host.cfg.Heartbeat
	}
	return !slices.ContainsFunc(followers, func(r *Replica) bool {
		silence, _ := e.host.patience.since(r.raft.LastContact())
		return silence < limit
	})
}

func (e *elections) hasEnded(node string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.seen[node].ended
}

// heard notes that a silent node was heard again, or that it has no followers any more.
func (e *elections) heard(node string) {
	if r := e.see(node, func(seen *sighting) { seen.silent = false }); !r.gone {
		e.publish(r)
	}
}

// see changes what this node sees of another one. It returns the report about that, still without
// positions.
func (e *elections) see(node string, change func(*sighting)) report {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.seeLocked(node, change)
}

func (e *elections) seeLocked(node string, change func(*sighting)) report {
	e.sequence++
	seen := e.seen[node]
	change(&seen)
	seen.sequence = e.sequence
	e.seen[node] = seen
	return report{node: node, sequence: seen.sequence, gone: seen.gone()}
}

// publish counts this node's own report, and sends it to the voters concerned. It does nothing if
// there is a newer report.
func (e *elections) publish(r report) {
	e.mu.Lock()
	seen := e.seen[r.node]
	if seen.sequence != r.sequence {
		e.mu.Unlock()
		return
	}
	due := e.noteLocked(e.host.cfg.Node, r)
	if r.gone {
		seen.told = e.concernedLocked(r)
		e.seen[r.node] = seen
	}
	e.mu.Unlock()
	e.tell(seen.told, r)
	e.elect(r.node, due)
}

// noteLocked stores a report, and wakes the goroutines that wait for their turn.
func (e *elections) noteLocked(from string, r report) []candidacy {
	close(e.news)
	e.news = make(chan struct{})
	return e.rule.note(from, r, time.Now())
}

// concernedLocked returns the other voters of the groups in a report.
func (e *elections) concernedLocked(r report) []string {
	var nodes []string
	for group := range r.positions {
		for _, voter := range e.rule.voters(group) {
			if voter != r.node && voter != e.host.cfg.Node && !slices.Contains(nodes, voter) {
				nodes = append(nodes, voter)
			}
		}
	}
	return nodes
}

// tell sends a report. It gives up when the report is too old to count.
func (e *elections) tell(nodes []string, r report) {
	encoded := r.appendTo(nil)
	for _, to := range nodes {
		e.reporting.Start(func() {
			ctx, cancel := context.WithTimeout(e.host.ctx, reportLife)
			defer cancel()
			if err := e.host.cfg.Report(ctx, to, encoded); err != nil {
				e.host.cfg.Log.Debug("a node was not told of another", "peer", to, "about", r.node, "gone", r.gone, "err", err)
			}
		})
	}
}

// hear handles a report from another node.
func (e *elections) hear(from string, encoded []byte) error {
	r, err := decodeReport(encoded)
	if err != nil {
		return err
	}
	if !e.host.cfg.Member(r.node) || r.node == e.host.cfg.Node || from == r.node {
		return fmt.Errorf("unexpected report from %s about %s", from, r.node)
	}
	e.endSeconding(from) // it runs, so it keeps its turn as a candidate
	e.mu.Lock()
	due := e.noteLocked(from, r)
	e.mu.Unlock()
	e.elect(r.node, due)
	e.second(r)
	return nil
}

// second repeats the report of another node for the replicas that know no leader. A node that has just started may never have
// reached the leader, so it sees neither its end nor its silence. It would grant a pre-vote, too. The report is withdrawn after electionPause.
func (e *elections) second(heard report) {
	replicas := e.leaderless(heard.node)
	isReported := func(r *Replica) bool {
		_, reported := heard.positions[r.group]
		return reported
	}
	if !slices.ContainsFunc(replicas, isReported) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.seen[heard.node].gone() {
		return
	}
	own := e.seeLocked(heard.node, func(seen *sighting) { seen.seconded = true })
	e.host.work.Start(func() {
		own.positions = e.positions(replicas, false)
		e.publish(own)
		tasks.Pause(e.host.ctx, electionPause)
		e.endSeconding(heard.node)
	})
}

// endSeconding withdraws the report that second has sent about a node, unless this node sees the same by now.
func (e *elections) endSeconding(node string) {
	e.mu.Lock()
	seen := e.seen[node]
	if !seen.seconded {
		e.mu.Unlock()
		return
	}
	withdrawal := e.seeLocked(node, func(seen *sighting) { seen.seconded = false })
	e.mu.Unlock()
	if !withdrawal.gone {
		e.publish(withdrawal)
	}
}

// elect starts the elections in which this node is a candidate, each at its turn.
func (e *elections) elect(node string, due []candidacy) {
	for _, c := range due {
		r := e.host.replicas.of(c.group)
		if r == nil {
			continue
		}
		term := r.Term()
		e.host.work.Start(func() {
			if !e.await(node, c) || r.Term() != term {
				return
			}
			if !e.hasRival(node, c, r, term) && r.Term() == term {
				e.becomeCandidate(node, r)
			}
		})
	}
}

// await waits for this node's turn. It returns false if the node should not become a candidate any
// more.
func (e *elections) await(node string, c candidacy) bool {
	for {
		e.mu.Lock()
		turn, called := e.rule.turn(node, c)
		news := e.news
		e.mu.Unlock()
		wait := time.Until(turn)
		if !called || wait <= 0 {
			return called
		}
		select {
		case <-time.After(wait):
		case <-news:
		case <-e.host.ctx.Done():
			return false
		}
	}
}

// hasRival reports whether another voter has left a term, or may be about to. A candidate answers only when it has stored its vote. So a
// slow disk does not bring a second candidate into the same term.
//
// Usually, only the voters whose turn came before this node's are asked. If a vote takes longer than a turn, the order is not reliable: a
// voter that still stores entries has not reported. Then all are asked, and a late answer leaves the election to the next reports.
func (e *elections) hasRival(node string, c candidacy, r *Replica, term uint64) bool {
	slow := syncsPerVote*r.store.SyncTime() > candidateDelay
	e.mu.Lock()
	rivals, _ := e.rule.earlier(node, c)
	if slow {
		rivals = e.rule.others(c.group)
	}
	e.mu.Unlock()
	asked := time.Now()
	return r.highestTermAt(rivals) > term || slow && time.Since(asked) > candidateDelay/2
}

// highestTermAt asks the voters on some nodes, and leaves out those that fail.
func (r *Replica) highestTermAt(nodes []string) (highest uint64) {
	self := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.id), Addr: []byte(r.id)}
	for _, voter := range r.voters() {
		if !slices.Contains(nodes, nodeOf(voter.ID)) {
			continue
		}
		term, err := probe(r.transport, self, voter.ID, voter.Address)
		if err == nil {
			highest = max(highest, term)
		}
	}
	return highest
}

// becomeCandidate makes r a candidate, unless there is another leader now.
func (e *elections) becomeCandidate(node string, r *Replica) {
	if e.host.cfg.Leaving() || !r.mayReplace(node) {
		return
	}
	if e.hasEnded(node) {
		r.log.Info("starting an election: the leader's process has ended", "peer", node)
	} else {
		r.log.Info("starting an election: the leader is silent", "peer", node)
	}
	r.startElection()
}

func (r *instance) startElection() {
	if err := r.host.network.StartElection(r.id); err != nil {
		r.log.Info("the election cannot be started at once; it will come after a timeout", "err", err)
	}
}

// mayReplace reports whether this replica follows nobody but leader, and no election of another one is under way.
func (r *Replica) mayReplace(leader string) bool {
	follows := r.Leader()
	electing := r.votes.storing.Load() || r.timeouts.awaitsVotes()
	return r.raft.State() == raft.Follower && !electing && (follows == leader || follows == "")
}

func (e *elections) followersOf(node string) []*Replica {
	return slices.DeleteFunc(e.host.replicas.all(), func(r *Replica) bool { return r.Leader() != node })
}

// leaderless returns the followers that know no leader, in the groups that a node may have led.
func (e *elections) leaderless(node string) []*Replica {
	return slices.DeleteFunc(e.host.replicas.all(), func(r *Replica) bool {
		return r.Leader() != "" || r.raft.State() != raft.Follower || !slices.Contains(r.Voters(), node)
	})
}

// positions returns how far the logs of replicas go, after they have handled all messages that had
// arrived. So the longest log is known before any election starts. If certain is true, replicas
// that are too busy for that are left out. A replica that cannot start an election reports an empty
// log.
func (e *elections) positions(of []*Replica, certain bool) map[uint64]position {
	ctx, cancel := context.WithTimeout(e.host.ctx, handledWait)
	defer cancel()
	var mu sync.Mutex
	var waiting sync.WaitGroup
	positions := map[uint64]position{}
	for _, r := range of {
		waiting.Go(func() {
			if err := e.host.network.AwaitHandled(ctx, r.id); err != nil {
				r.log.Debug("the length of the log is not certain", "err", err)
				if certain {
					return
				}
			}
			var end position
			if r.raft.State() == raft.Follower {
				end = positionOf(r.raft)
			}
			mu.Lock()
			defer mu.Unlock()
			positions[r.group] = end
		})
	}
	waiting.Wait()
	return positions
}

// positionOf returns how far a log goes, as elections compare it.
func positionOf(r *raft.Raft) position {
	stats := r.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // Raft has formatted the number
		return n
	}
	log := position{number("last_log_term"), number("last_log_index")}
	snapshot := position{number("last_snapshot_term"), number("last_snapshot_index")}
	if snapshot.index > log.index {
		return snapshot
	}
	return log
}

// votersInOrder returns the nodes that vote in a group. If several have equally long logs, they
// start elections in this order. Nodes that are not preferred come last.
func (e *elections) votersInOrder(group uint64) []string {
	r := e.host.replicas.of(group)
	if r == nil {
		return nil
	}
	voters := r.Voters()
	order := slices.Concat(e.host.cfg.Preferred(group), voters)
	slices.SortFunc(voters, func(a, b string) int { return cmp.Compare(slices.Index(order, a), slices.Index(order, b)) })
	return voters
}
