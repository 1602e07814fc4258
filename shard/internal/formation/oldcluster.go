package formation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// This file keeps a node out of a running cluster below compat.Oldest. It could open no replica there, so a rolling upgrade would end
// with the second node, and without a majority. After a full stop, the meta leader raises the level.
// See docs/decisions/0035-feature-levels.md.

const (
	// stopPatience is how long a node waits for earlier releases to end, since a full stop takes a moment.
	stopPatience = 5 * time.Second
	// silencePatience is how long it waits for silent nodes. They may run an earlier release.
	silencePatience = 15 * time.Second
)

const upgradeSteps = "run ringraft cluster upgrade with release 1.5 on all nodes first, or stop all nodes and start them with this version"

// AwaitFullStop returns nil once the node may change its data directory. For a cluster that is too old, no node may run an earlier release.
func (s *Starter) AwaitFullStop(ctx context.Context) error {
	defer s.Membership.waiting.Store(nil)
	began := time.Now()
	for s.facts().needsFullStop() {
		s.survey.ask(ctx, s.facts())
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %w", s.Membership.WhyStarting(), ctx.Err())
		}
		f := s.facts()
		s.Membership.learn(f.provenAddresses())
		if s.wasRaised(ctx, f) {
			return nil
		}
		d := f.decideFullStop(time.Since(began))
		if d.Action != Wait {
			return d.Err
		}
		s.Membership.noteWaiting(d.Reason)
		tasks.Pause(ctx, greetPeriod)
	}
	return nil
}

// needsFullStop is false for a damaged node. It rejoins as an empty one, see checkLevel.
func (f Facts) needsFullStop() bool {
	return f.Disk.hasOwnMap() && f.Disk.Map.IsTooOld() && f.damage() == nil
}

// wasRaised reports whether another member has a newer map at a level that this version serves.
func (s *Starter) wasRaised(ctx context.Context, f Facts) bool {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	for _, a := range f.Answers {
		if a.Greeting.Cluster != f.Disk.Cluster || a.Greeting.Epoch <= f.Disk.Map.Epoch {
			continue
		}
		var encoded []byte
		err := s.Peers.AskAt(ctx, a.Address, peercall.Map, f.Disk.Map.Epoch, &encoded)
		if err != nil {
			continue
		}
		newer, err := meta.DecodeMap(encoded)
		if err == nil && !newer.IsTooOld() {
			return true
		}
	}
	return false
}

// decideFullStop is for a member of a cluster that is too old, after it has waited so long.
func (f Facts) decideFullStop(waited time.Duration) Decision {
	level := f.Disk.Map.FeatureLevel
	if old := f.earlierReleases(); len(old) > 0 {
		problem := fmt.Sprintf("%s, and an earlier release runs on %s", tooOld(level), strings.Join(old, ", "))
		if waited < stopPatience {
			return wait(problem)
		}
		return exit(fmt.Errorf("%s. The data directory is unchanged, so start this node with its previous version; then %s", problem, upgradeSteps))
	}
	updated := append(sortedKeys(f.provenAddresses()), f.Flags.Node)
	silent := slices.DeleteFunc(neighboursOf(f.Disk), func(node string) bool { return slices.Contains(updated, node) })
	hasMajority := f.votersAmong(updated) > len(f.Disk.Map.Voters())/2
	if len(silent) == 0 || hasMajority && waited >= silencePatience {
		return Decision{Action: Resume}
	}
	return wait(fmt.Sprintf("%s; start %s with this version, after all nodes have stopped", tooOld(level), strings.Join(silent, ", ")))
}

// earlierReleases returns the members that answer with release 1.5 or an earlier one.
func (f Facts) earlierReleases() []string {
	nodes := map[string]bool{}
	for _, a := range f.Answers {
		g := a.Greeting
		isExpected := a.Node != "" && g.Node == a.Node && g.hasCluster() // the handshake has checked its cluster
		hasOtherProtocol := strings.Contains(a.Failure, otherVersion) || strings.Contains(a.Failure, otherVersionBeforeReleases)
		switch {
		case !g.RaisesLevel && (isExpected || f.Disk.isMember(g)):
			nodes[g.Node] = true
		case a.Node != "" && hasOtherProtocol:
			nodes[a.Node] = true
		}
	}
	return sortedKeys(nodes)
}

// checkLevel returns a refusal if the cluster at some addresses is too old, and nothing if it is not. Earlier releases would admit the
// node. They tell a stranger their level only when they refuse it, so this application claims to know no level.
func (s *Starter) checkLevel(ctx context.Context, via []string, f Facts) (_ JoinResponse, address string) {
	w, address := s.applyAt(ctx, via, f, Features{})
	var level uint64
	_, err := fmt.Sscanf(w.Refusal, "the cluster is at feature level %d,", &level)
	switch {
	case err != nil:
		return w, address
	case compat.Allows(level, compat.Oldest):
		return JoinResponse{}, ""
	}
	return JoinResponse{Refusal: tooOld(level) + ": " + upgradeSteps}, address
}

func tooOld(level uint64) string {
	return fmt.Sprintf("the cluster is at feature level %d, below the %d that this version needs", level, compat.Oldest)
}

// RaiseReason says what a node waits for while its cluster is too old.
func RaiseReason(m *placement.Map) string {
	return tooOld(m.FeatureLevel) + "; it raises the level once most nodes run this version, and none runs an earlier one"
}
