package requests

// There are thousands of trials, so a run has a share of them. Seeds come in rounds, and the seeds of a round divide that share:
//
//   - In the short form, a round has two seeds. It runs each sample once, in a scene that is not huge.
//   - In the long form, a round has six seeds. It runs every trial that is not huge, and each sample once in a huge scene.
//
// Each round also runs the trials that testdata/samples.txt pins.

import (
	"slices"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

func seedsPerRound() uint64 { return uint64(suite.OrLong(2, 6)) }

// seeds returns the first round, or the seed of the flag.
func seeds() (seeds []uint64) {
	if *suite.SeedFlag != 0 {
		return []uint64{*suite.SeedFlag}
	}
	for i := range seedsPerRound() {
		seeds = append(seeds, i+1)
	}
	return seeds
}

// shareOf returns those trials of one sample that a seed runs.
func shareOf(seed uint64, trials []trial) (share []trial) {
	if *everyFlag {
		return trials
	}
	round := (seed - 1) / seedsPerRound()
	candidates := slices.DeleteFunc(slices.Clone(trials), func(tr trial) bool { return tr.scene.huge != *suite.LongFlag })
	var drawn string
	if len(candidates) > 0 {
		drawn = pick(dice(round, candidates[0].sample.name, "trial"), candidates...).name()
	}
	for _, tr := range trials {
		isInRound := tr.name() == drawn || *suite.LongFlag && !tr.scene.huge
		isSeedsTurn := dice(round, tr.name(), "seed").Uint64N(seedsPerRound()) == (seed-1)%seedsPerRound()
		if isInRound && isSeedsTurn || tr.isPinned() {
			share = append(share, tr)
		}
	}
	return share
}

func (tr trial) isPinned() bool { return tr.sample.pinned == tr.scene.name+"/"+tr.form.name }

// isReplayed reports whether a node is killed right after the trial. In any case, one is killed after the last trial.
func (tr trial) isReplayed() bool { return tr.scene.huge && tr.sample.mayWrite() }
