package integration

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
)

func TestMain(m *testing.M) {
	if endpoints := os.Getenv(countAt); endpoints != "" {
		if err := count(endpoints, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	// Most tests of processes wait most of the time. Others run meanwhile: simSlots and liveSlots
	// bound what runs at once. The flag -parallel still overrides this.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		panic(err)
	}
	debug.SetGCPercent(300) // simulations make much garbage, and keep little
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		cluster.RemovePrograms()
		os.Exit(code)
	}))
}

// longFlag is for what takes too long for everyday tests.
var longFlag = flag.Bool("long", false, "run tests in their long form, and those that have no other")

// often returns how many times something is done: so many, or with -long four times as many.
func often(times int) int { return orLong(times, 4*times) }

// orLong returns how many times something is done, usually or with -long.
func orLong(usual, long int) int {
	if *longFlag {
		return long
	}
	return usual
}

// onlyLong skips a test without -long. Where says what proves nearly the same in less time.
func onlyLong(t *testing.T, where string) {
	t.Helper()
	if !*longFlag && *soakFlag == 0 {
		t.Skipf("takes long: run it with -long; %s", where)
	}
}

// program builds the program once, under the race detector if the tests are. Simulations never ask for it.
func program(t *testing.T) string {
	t.Helper()
	return cluster.Program(t, fmt.Sprint("-race=", raceEnabled))
}
