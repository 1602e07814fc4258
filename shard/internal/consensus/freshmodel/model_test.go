package freshmodel

import (
	"flag"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

// longFlag is for the larger worlds. They need up to two minutes and 3 GB each.
var longFlag = flag.Bool("long", false, "also search the larger worlds")

// most is how many states a search may find. All worlds are smaller.
const most = 16_000_000

func TestEveryFaultIsFound(t *testing.T) {
	for _, f := range faults {
		t.Run(f.rule+"/"+f.what, func(t *testing.T) {
			if slices.Contains(farFaults, f.fault) && !*longFlag {
				t.Skip("many states are before it: run it with -long, as .ci/run thorough does")
			}
			r := f.world.search(f.fault, most)
			if r.Wrong == "" {
				t.Errorf("nothing is wrong in %s", r)
			}
			t.Log(r)
		})
	}
}

func TestTheProtocolHolds(t *testing.T) {
	short.Skip(t)
	for _, w := range worlds {
		t.Run(w.name, func(t *testing.T) {
			if w.long && !*longFlag {
				t.Skip("a larger world: run it with -long")
			}
			r := w.world.search(w.change, most)
			if r.Wrong != "" || !r.All {
				t.Error(r)
			}
			t.Log(r)
		})
	}
}

// TestASuccessorNeedNotWait lets a leader die while it and a follower hold leases. Its successor can
// release entries before any lease has ended, thanks to the quiet connections.
func TestASuccessorNeedNotWait(t *testing.T) {
	dies := group{readers: atAB, terms: 2, span: 1, crashes: 1, atOnce: true}
	if r := dies.search(noFault, most); r.Wrong == "" {
		t.Errorf("it must wait in all runs: %s", r)
	} else {
		t.Log(r)
	}
	if r := dies.search(noQuietConnection, most); r.Wrong != "" || !r.All {
		t.Errorf("it need not wait without quiet connections either: %s", r)
	}
}
