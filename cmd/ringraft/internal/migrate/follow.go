package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A move has three layers:
//
//   - A move (this file) owns the main journal and the plan. It begins or resumes, and plans anew after a resharding.
//   - A coordinator runs one plan. It checks all dumps together, adds up the shards' states, and ends them together.
//   - A follower copies one shard, and replays its stream.
//
// See docs/decisions/0094-migration.md.

// maxFutileCopies is how often in a row a Redis Cluster is copied again although its slots are the same afterwards.
const maxFutileCopies = 3

// Follow copies sources into a cluster, and then repeats their writes until [Finish] is called. It resumes where an earlier process has
// stopped.
type Follow struct {
	From    Sources
	Replace bool   // delete the cluster's keys, and begin again
	Scan    bool   // do not try PSYNC
	PSYNC   string // the name of that command
	Report  func(Status)
}

// move is a run of a Follow.
type move struct {
	Follow
	cluster *Cluster
	journal *journal      // the main one
	layouts []layout      // in the order of the plan
	begun   chan struct{} // is closed when the journal belongs to this run
	owner   string        // of the journal, from then on
}

// Run returns nil when the cluster has all data of all sources.
func (f Follow) Run(ctx context.Context, c *Cluster) error {
	layouts, err := f.From.discover(ctx)
	if err != nil {
		return err
	}
	m := &move{Follow: f, cluster: c, journal: c.journal(journalName), layouts: layouts, begun: make(chan struct{})}
	defer m.journal.close()
	if err := m.prepare(ctx); err != nil {
		return err
	}
	return m.run(ctx)
}

func (m *move) run(ctx context.Context) error {
	futile := 0
	for {
		err := newCoordinator(m).run(ctx)
		failure, ok := errors.AsType[*sourceError](err)
		if !ok || !isResharding(err) || !m.layouts[failure.source].isCluster() {
			return err
		}
		if futile == maxFutileCopies {
			return fmt.Errorf("%w; %s", err, reshardingAdvice)
		}
		m.cluster.note(fmt.Sprintf("%v; waiting until that has ended", err))
		before := m.layouts[failure.source].slots()
		if err := m.awaitResharding(ctx, failure.source); err != nil {
			return err
		}
		futile++
		if !slices.Equal(before, m.layouts[failure.source].slots()) {
			futile = 0
		}
	}
}

func (m *move) hasBegun() bool {
	select {
	case <-m.begun:
		return true
	default:
		return false
	}
}

func (m *move) markBegun() {
	m.owner = m.journal.Owner
	close(m.begun)
}

// prepare takes over an earlier move. For a new one, it only checks the cluster, which stays as it is until begin.
func (m *move) prepare(ctx context.Context) error {
	j := m.journal
	if err := j.load(ctx); err != nil {
		return err
	}
	if m.Replace || j.History == "" && j.Phase != complete {
		_, err := m.planDeletion(ctx)
		return err
	}
	if err := j.claim(ctx, m.matchPlan); err != nil {
		return err
	}
	m.markBegun()
	if j.Plan == nil {
		if err := m.upgradeJournal(ctx); err != nil {
			return err
		}
	}
	return m.updatePlan(ctx)
}

// matchPlan puts the layouts into the order of the stored plan, or returns why the move cannot resume.
func (m *move) matchPlan() (err error) {
	j := m.journal
	switch {
	case j.Phase == complete:
		return errors.New("the cluster has all data; run ringraft migrate finish again")
	case j.History == "":
		return errTakenOver
	case j.Failed != "":
		return j.failure()
	}
	stored := j.Plan
	if stored == nil {
		stored = plan{{Address: j.Source}}
	}
	m.layouts, err = stored.arrange(m.layouts)
	return err
}

// upgradeJournal moves the offset that release 1.1 has stored into the journal of the only shard. The next commit completes that.
func (m *move) upgradeJournal(ctx context.Context) error {
	j := m.journal
	if _, err := j.doAll(ctx, m.cluster.deleteLanes(journalName)); err != nil {
		return err
	}
	only := m.cluster.journal(shardJournalName(0, 0))
	defer only.close()
	err := only.claim(ctx, func() error {
		only.progress = j.progress
		only.Doubt = ""
		return nil
	})
	j.progress = progress{Owner: j.Owner, Step: j.Step, Phase: j.Phase, Policy: j.Policy, History: plannedHistory, Plan: plan{m.layouts[0].planned()}}
	return err
}

// updatePlan stores the layouts. It deletes the journals of a resharded source, so that its shards are copied again.
func (m *move) updatePlan(ctx context.Context) error {
	j := m.journal
	var deletions []command
	for i, l := range m.layouts {
		if j.Plan[i].isResharded(l) {
			m.cluster.note(fmt.Sprintf("the Redis Cluster %s was resharded, so it is copied again", l.Address))
			deletions = append(deletions, m.cluster.deleteJournals(j.Plan.journalsOf(i)...))
			j.Phase = copying
		}
		j.Plan[i] = l.planned()
	}
	j.Source = m.From.String()
	return j.commit(ctx, deletions...)
}

// awaitResharding marks a source's copy as incomplete, and plans anew when its slots have stopped moving.
func (m *move) awaitResharding(ctx context.Context, source int) (err error) {
	j := m.journal
	if m.hasBegun() {
		j.Plan[source].Stale = true
		j.Phase = copying
		if err := j.commit(ctx); err != nil {
			return err
		}
	}
	m.layouts[source], err = m.layouts[source].awaitStable(ctx)
	if err != nil || !m.hasBegun() {
		return err
	}
	return m.updatePlan(ctx)
}

// planDeletion returns an error if a new move may not delete the cluster's data.
func (m *move) planDeletion(ctx context.Context) (deletion, error) {
	if m.Replace {
		return m.cluster.planReplace(ctx, scope{})
	}
	doomed, err := m.cluster.planReset(ctx, scope{})
	if err == nil && !doomed.isEmpty() {
		err = fmt.Errorf("the cluster is not empty: it has %v; add --replace to delete them, in all databases, or use ringraft import --db", doomed)
	}
	return doomed, err
}

// begin empties the cluster, and starts a new journal. policies has the maxmemory-policy of each shard.
func (m *move) begin(ctx context.Context, policies []string) error {
	j := m.journal
	doomed, err := m.planDeletion(ctx)
	if err != nil {
		return err
	}
	first := progress{Source: m.From.String(), Phase: copying, History: plannedHistory}
	for _, l := range m.layouts {
		first.Plan = append(first.Plan, l.planned())
	}
	j.progress = first
	if m.Replace {
		if err := j.replace(ctx, doomed); err != nil {
			return err
		}
	}
	if _, err := j.doAll(ctx, m.cluster.deleteJournals(first.Plan.journals()...)); err != nil { // in case only the main journal was deleted
		return err
	}
	err = j.claim(ctx, func() error {
		j.progress = first
		return j.adoptPolicy(ctx, policies)
	})
	if err == nil {
		m.markBegun()
	}
	return err
}

// checkOwner fails if another process has the main journal. Any goroutine may call it once the move has begun.
func (m *move) checkOwner(ctx context.Context) error {
	stored, err := m.cluster.readProgress(ctx, journalName)
	if err == nil && stored.Owner != m.owner {
		return errTakenOver
	}
	return err
}
