package requests

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// feature is something that a cluster has, or lacks.
type feature string

const (
	compression feature = "compression"
	cacheMode   feature = "cache"
	groups      feature = "groups"
	sixNodes    feature = "six-nodes"
	witness     feature = "witness"
	tenants     feature = "tenants"
	archive     feature = "archive"
	fullCache   feature = "full"
)

var allFeatures = []feature{compression, cacheMode, groups, sixNodes, witness, tenants, archive, fullCache}

// setup describes the cluster of a seed.
type setup struct {
	seed     uint64
	features []feature
	memory   int // bytes of each process
}

// dice returns random numbers that depend only on the seed and the topic. So a trial is the same, whichever others run.
func dice(seed uint64, topic ...any) *rand.Rand {
	hash := fnv.New64a()
	fmt.Fprintln(hash, topic...)
	return rand.New(rand.NewPCG(seed, hash.Sum64()))
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// setupOf draws the features. An even seed has those that the seed before it lacks, so two seeds try each feature on and off.
func setupOf(seed uint64) (setup, error) {
	s := setup{seed: seed, memory: 256 * mib}
	if *suite.LongFlag {
		s.memory = []int{256 * mib, 512 * mib, 1024 * mib}[seed%3]
	}
	if *featuresFlag != "" {
		return s.withFeatures(*featuresFlag)
	}
	random := dice((seed+1)/2, "features")
	for _, f := range allFeatures {
		if random.Uint64N(2) == seed%2 {
			s.features = append(s.features, f)
		}
	}
	return s, nil
}

func (s setup) withFeatures(list string) (setup, error) {
	if list == "none" {
		return s, nil
	}
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(allFeatures, feature(name)) {
			return s, fmt.Errorf("there is no feature %q: choose from %v, or none", name, allFeatures)
		}
		s.features = append(s.features, feature(name))
	}
	return s, nil
}

func (s setup) has(f feature) bool { return slices.Contains(s.features, f) }

func (s setup) String() string { return fmt.Sprintf("%d MiB, %v", s.memory/mib, s.features) }

func (s setup) nodeCount() int {
	if s.has(sixNodes) {
		return 6
	}
	return 3
}

func (s setup) groupCount() int {
	switch {
	case s.has(sixNodes):
		return 6
	case s.has(groups):
		return 4
	}
	return 1
}

// flags returns those that all nodes share. A busy machine must cause no election, so the nodes are patient.
func (s setup) flags(archiveDir string) []string {
	flags := []string{"--memory", fmt.Sprint(s.memory/mib, "MiB"), "--groups", fmt.Sprint(s.groupCount()), "--down-after", "10s"}
	if s.has(fullCache) {
		flags = append(flags, "--maxmemory-policy", "allkeys-lru")
	}
	if s.has(compression) {
		flags = append(flags, "--compress")
	}
	if s.has(cacheMode) {
		flags = append(flags, "--cache")
	}
	if s.has(archive) {
		flags = append(flags, "--archive", archiveDir)
	}
	return flags
}
