package suite

import (
	"flag"
	"math/rand/v2"
	"testing"
)

// LongFlag is for what takes too long for everyday tests.
var LongFlag = flag.Bool("long", false, "run tests in their long form, and those that have no other")

// LogFlag makes all process tests run on another log.
var LogFlag = flag.String("log", "", "the `KIND` of the nodes' logs on disk: shared or bolt")

var (
	SeedFlag = flag.Uint64("seed", 0, "run the one simulation of `N`, instead of a few")
	SoakFlag = flag.Duration("soak", 0, "go on with new seeds and faults for `D`")
)

var WitnessFlag = flag.Bool("witness", false, "give each simulation, and each cluster of three processes, a witness; tests that count copies then fail")

// Often returns how many times something is done: so many, or with -long four times as many.
func Often(times int) int { return OrLong(times, 4*times) }

// OrLong returns how many times something is done, usually or with -long.
func OrLong(usual, long int) int {
	if *LongFlag {
		return long
	}
	return usual
}

// OnlyLong skips a test without -long. Where says what proves nearly the same in less time.
func OnlyLong(t *testing.T, where string) {
	t.Helper()
	if !*LongFlag && *SoakFlag == 0 {
		t.Skipf("takes long: run it with -long; %s", where)
	}
}

// NewSeed is that of the flag, or a new one.
func NewSeed() uint64 {
	if *SeedFlag != 0 {
		return *SeedFlag
	}
	return 1 + rand.Uint64N(1<<40)
}
