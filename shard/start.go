package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file gathers the facts for formation.Decide, and carries its decisions out. It decides nothing itself.

var (
	// ErrFormation means that a node can never form a cluster with the others, or join theirs.
	ErrFormation = formation.ErrFormation
	// ErrRemoved ends a node that is not in the cluster any more.
	ErrRemoved = formation.ErrRemoved
	// ErrRestart ends a running node that must not use its replicas any longer. Start it again with the same configuration: it then
	// rejoins if it has to. The program ringraft does that by itself.
	ErrRestart = errRestart
)

// errRestart is shard.ErrRestart.
var errRestart = errors.New("the node must start again")

// The times between two rounds of greetings.
const (
	greetPeriod = 200 * time.Millisecond // before the node is a member
	joinPeriod  = 500 * time.Millisecond // after an application
	seekPeriod  = time.Second            // while a running node misses a neighbour
)

// identityStore is the data directory, see shard.Store.
type identityStore interface {
	Identity() storage.Identity
	Form(cluster string, members map[string]string) error
	Join(cluster string, members map[string]string, epoch uint64) error
	Stored() ([]storage.ReplicaID, error)
	Born(group, generation uint64) bool
	Quarantined(group uint64) (reason string, ok bool)
}

// repairableStore is a store that can give up a damaged identity, see storage.Dir. With other stores, damage ends the node.
type repairableStore interface {
	Disown(damage error)
	Damage() error
}

// starterConfig has the dependencies of [newStarter].
type starterConfig struct {
	self       placement.Node // as the node wants to join
	features   featureRange
	membership *membership
	peers      *peerClient
	health     *health.Monitor
	forgotten  func([]witness.Progress) (map[uint64]error, []witness.Progress) // see consensus.Host.Forgotten
	quarantine func(group uint64, reason string)
}

// starter makes a node a member of its cluster, and watches that it may stay one. One goroutine at a time uses it.
type starter struct {
	starterConfig
	store     identityStore
	log       *slog.Logger
	survey    survey
	applicant applicant

	damage    error    // that the node has found in its files; nil again once they are set aside
	applied   bool     // under the present incarnation
	disowned  bool     // the store has a new incarnation, and still its old files
	witnesses []string // see firstPlanner
}

// newStarter returns a starter that has asked no node yet.
func newStarter(c starterConfig) *starter {
	return &starter{
		starterConfig: c, store: c.membership.store, log: c.membership.log,
		survey:    survey{peers: c.peers, book: &c.membership.book, testified: map[string]bool{}},
		applicant: applicant{self: c.self, features: c.features, flags: c.membership.flags, peers: c.peers},
	}
}

// isDisowned reports whether the files in the data directory belong to an identity that the node has given up.
func (s *starter) isDisowned() bool { return s.disowned }

// connectAsMember makes the network use the identity with which the node has entered its cluster. It returns the progress that other
// nodes have seen of the replicas here.
func (s *starter) connectAsMember() []witness.Progress {
	s.survey.introduce(s.store.Identity())
	return s.survey.testimony
}

// facts returns what a node knows before it runs.
func (s *starter) facts() formation.Facts {
	f := s.membership.facts()
	f.Answers = s.survey.answers
	f.Applied = s.applied
	if reason, out := s.store.Quarantined(meta.Group); out {
		f.Disk.Damage = formation.Damaged("the meta group: %s", reason)
	}
	if s.damage != nil {
		f.Disk.Damage = s.damage
	}
	stored, _ := s.store.Stored() // the folder may be missing
	f.Disk.HasMeta = slices.Contains(stored, storage.ReplicaID{Group: meta.Group, Generation: max(f.Disk.Joined, meta.FirstGeneration)})
	for _, id := range stored {
		ran := s.store.Born(id.Group, id.Generation)
		f.Disk.MetaRan = f.Disk.MetaRan || ran && id.Group == meta.Group
		f.Disk.DataRan = f.Disk.DataRan || ran && id.Group != meta.Group
	}
	return f
}

// inspect decides as if all contacts were silent, after the node has read a part of its files with this outcome. It returns an error if
// no answer could let the node start.
func (s *starter) inspect(outcome error) error {
	if outcome != nil && !errors.Is(outcome, storage.ErrDamaged) {
		return outcome
	}
	s.damage = outcome
	s.survey.reset(s.facts())
	return s.decide().Err
}

// decide returns the next decision, with its findings noted.
func (s *starter) decide() formation.Decision {
	d := formation.Decide(s.facts())
	s.membership.learn(d.Addresses)
	if d.ClusterExists && !s.membership.sawCluster.Load() {
		s.membership.sawCluster.Store(true)
		s.health.Set(health.Health{})
		if !s.applied {
			s.log.Warn("the data directory is empty, but the cluster exists; the node rejoins once its groups have a sound majority without it")
		}
	}
	if d.Damage != nil && !s.disowned {
		s.log.Error("the node cannot use its data; it rejoins empty once its groups have a sound majority without it", "err", d.Damage)
		s.store.(repairableStore).Disown(d.Damage)
		s.disowned = true
	}
	if len(d.Missing) > 0 {
		nodes := append([]string{s.membership.flags.Node}, d.Missing...)
		s.health.Set(health.Health{Problems: []health.Problem{{Cause: health.Unformed, Nodes: nodes}}})
	}
	return d
}

// enter returns once the node may open its replicas. isNew says that it has just become a member.
func (s *starter) enter(ctx context.Context) (isNew bool, err error) {
	defer s.membership.waiting.Store(nil)
	for {
		s.survey.ask(ctx, s.facts())
		if ctx.Err() != nil {
			return false, fmt.Errorf("%s: %w", s.membership.awaited(), ctx.Err())
		}
		s.membership.noteFounders(s.survey.answers)
		d := s.decide()
		pause := greetPeriod
		if d.Action == formation.Rejoin {
			d, err = s.apply(ctx, d.Via)
			if err != nil || d.Action == formation.Resume {
				return true, err
			}
			pause = joinPeriod
		}
		switch d.Action {
		case formation.Exit:
			return false, d.Err
		case formation.Resume:
			return false, nil
		case formation.Form:
			s.witnesses = d.Witnesses
			return true, s.store.Form(d.Cluster, d.Members)
		}
		s.membership.noteWaiting(d.Reason)
		tasks.Pause(ctx, pause)
	}
}

// apply asks a cluster to admit the node. It returns Resume if the node is a member now.
func (s *starter) apply(ctx context.Context, via []string) (formation.Decision, error) {
	f := s.facts()
	s.survey.introduce(f.Disk.Identity)
	s.applied = true
	w, address := s.applicant.apply(ctx, via, f.Disk)
	switch {
	case w.Refusal != "":
		s.survey.noteRejection(address, w.Refusal)
		return s.decide(), nil
	case w.Busy != "":
		return formation.Decision{Action: formation.Wait, Reason: w.Busy}, nil
	}
	if err := f.Flags.CheckHash(w.Cluster); err != nil { // an older version ignores application.Slots
		return formation.Decision{}, err
	}
	w.Members[f.Disk.Node] = f.Disk.Incarnation
	s.membership.learn(w.Peers)
	s.damage = nil
	s.disowned = false
	return formation.Decision{Action: formation.Resume}, s.store.Join(w.Cluster, w.Members, w.Epoch)
}

// watch decides again while a neighbour of the running node is missing: it may have moved, or know that this node has forgotten
// something. watch returns why the node must stop, or nil when ctx ends.
func (s *starter) watch(ctx context.Context) error {
	s.survey.testimony = nil // the replicas have checked it
	for tasks.Pause(ctx, seekPeriod) {
		f := s.membership.facts()
		f.Running = true
		s.survey.forgetRemoved(f.Disk)
		if s.survey.isComplete(f.Disk) {
			s.survey.skipRound()
		} else {
			s.survey.ask(ctx, f)
		}
		f.Answers = s.survey.answers
		losses, unchecked := s.forgotten(s.survey.testimony)
		s.survey.testimony = unchecked
		f.Disk.Damage = losses[meta.Group]
		d := formation.Decide(f)
		s.membership.learn(d.Addresses)
		switch {
		case d.Action == formation.Exit:
			return d.Err
		case d.Damage != nil:
			return fmt.Errorf("%w: %w", errRestart, d.Damage)
		case d.Action != formation.Resume:
			return fmt.Errorf("%w: %s", errRestart, d.Reason)
		}
		for group, loss := range losses {
			s.quarantine(group, health.Damaged+loss.Error())
		}
	}
	return nil
}
