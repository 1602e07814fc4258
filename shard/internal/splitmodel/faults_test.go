package splitmodel

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// fault is a change of the protocol that breaks one of its rules. The table says what it does.
type fault int

const (
	noFault fault = iota
	routerOnly
	servedEarly
	publishedEarly
	otherChild
	givenUpLate
	mapOfBefore
	anyEnd
	allReturned
	splitWhileOpen
	oldSplit
	gapsIgnored
	inheritedTwice
	uncommittedSent
	sweptEarly
	sessionsForgotten
	renumberedInDoubt
	splitReleased
	splitUnawaited
)

// most is how many states a search may find.
const most = 5_000_000

// TestSplitsHold: no slot has two owners, no acknowledged write is lost or not shown, and none is done
// twice. Each state has a way to an end. If one of the rules is broken, the search notices.
func TestSplitsHold(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		fault fault
		what  string
		quiet bool
	}{
		{noFault, "the protocol", false},
		{routerOnly, "only the router looks whether a group has the slot", false},
		{servedEarly, "the child serves before the map gives it the slot", true},
		{publishedEarly, "the map gives the slot to a child that has not applied the split", true},
		{otherChild, "the child of a change that was given up is taken for that of the next one", true},
		{givenUpLate, "a change is given up after it was published", true},
		{mapOfBefore, "the parent's leader looks for the child in a map from before the end of the change", true},
		{anyEnd, "the end of an older split ends the last one", true},
		{allReturned, "a split that was given up returns what an older one has taken", true},
		{splitWhileOpen, "a split begins before it is known what became of the last one", true},
		{oldSplit, "a split that comes late takes the slots again", true},
		{gapsIgnored, "the child does not notice that an entry is missing", false},
		{inheritedTwice, "the child applies an entry that comes again", false},
		{uncommittedSent, "the parent's leader sends entries that are not committed", false},
		{sweptEarly, "the parent removes the records before the slots are gone for good", false},
		{sessionsForgotten, "the child does not get the answers of sessions", false},
		{renumberedInDoubt, "a client whose write has an unknown outcome gives it another number", false},
		{splitReleased, "the parent's leader does not wait until replicas with leases have the split", false},
		{splitUnawaited, "a read from memory does not wait until the split is applied", false},
	} {
		t.Run(test.what, func(t *testing.T) {
			t.Parallel()
			r := search.Run(&model{test.fault, test.quiet}, most)
			if found := r.Wrong != ""; found != (test.fault != noFault) || !found && !r.All {
				t.Error(r)
			}
			t.Log(r)
		})
	}
}
