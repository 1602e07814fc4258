package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// verification is a run of [Verify]. It has a verifier for each shard, and compares the functions of all.
type verification struct {
	Verified
	cluster   *Cluster
	found     func(Finding)
	verifiers []*verifier
	partial   bool // the move has more sources, which may have more functions
}

func (v *verification) open(ctx context.Context, sources Sources) error {
	layouts, err := sources.discover(ctx)
	if err != nil {
		return err
	}
	stored, err := v.cluster.readProgress(ctx, journalName)
	if err != nil {
		return err
	}
	if stored.Phase == copying {
		return fmt.Errorf("the copy of %s is not complete; verify when it is", stored.awaited())
	}
	v.partial = len(layouts) < len(stored.Plan)
	for _, l := range layouts {
		journals, err := stored.Plan.journalsFor(l)
		if err != nil {
			return err
		}
		for i, s := range l.shards {
			if err := v.addShard(ctx, s, journals[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *verification) addShard(ctx context.Context, s shard, journal string) error {
	theirs, err := s.openScoped(ctx)
	if err != nil {
		return err
	}
	j := v.cluster.journal(journal)
	v.verifiers = append(v.verifiers, &verifier{
		Verified: &v.Verified, theirs: theirs, ours: v.cluster.keyspaceOf(s.scope), journal: j, found: v.found, suspects: map[Key]*suspect{},
	})
	if err := cmp.Or(theirs.info.checkLink(), s.scope.checkDatabases(theirs.info)); err != nil {
		return fmt.Errorf("%s: %w", s.Address, err)
	}
	return j.load(ctx)
}

func (v *verification) close() {
	for _, shard := range v.verifiers {
		shard.theirs.close()
		shard.ours.close()
		shard.journal.close()
	}
}

func (v *verification) libraries(ctx context.Context) (theirs, ours []string, err error) {
	for _, shard := range v.verifiers {
		texts, err := shard.theirs.libraries(ctx)
		if err != nil {
			return nil, nil, err
		}
		theirs = append(theirs, texts...)
	}
	slices.Sort(theirs)
	ours, err = v.verifiers[0].ours.libraries(ctx)
	return slices.Compact(theirs), ours, err
}

// settledLibraries reads the libraries of both sides. If they differ, the copy gets time to catch up.
func (v *verification) settledLibraries(ctx context.Context) (theirs, ours []string, err error) {
	for round := 0; ; round++ {
		theirs, ours, err = v.libraries(ctx)
		if err != nil || slices.Equal(theirs, ours) || round == quietRounds {
			return theirs, ours, err
		}
		for _, shard := range v.verifiers {
			if err := shard.awaitCopy(ctx); err != nil {
				return nil, nil, err
			}
		}
		if !v.verifiers[0].ours.scope.isWhole() {
			tasks.Pause(ctx, 2*beat) // the union is stored after the offsets
		}
	}
}

func (v *verification) compareFunctions(ctx context.Context) error {
	theirs, ours, err := v.settledLibraries(ctx)
	if err != nil {
		return err
	}
	onlyIn := func(side string, texts, others []string) {
		for _, text := range texts {
			if name, _, _ := strings.Cut(text, "\n"); !slices.Contains(others, text) {
				v.Differences++
				v.found(Finding{Key: Key{-1, name}, How: "this text of the library is only in " + side})
			}
		}
	}
	onlyIn("Redis", theirs, ours)
	if !v.partial {
		onlyIn("Ringraft", ours, theirs)
	}
	return nil
}
