package splitmodel

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// TestAFullNodeNeverHoldsMoreThanTheParent, also after a restart, and it gets both halves in the end. If a rule is broken, the search notices.
func TestAFullNodeNeverHoldsMoreThanTheParent(t *testing.T) {
	t.Parallel()
	for fault, what := range map[roomFault]string{
		noRoomFault:                 "the protocol",
		wakesBeforeShedding:         "the replica wakes while the parent has all records",
		wakesBeforeParentSnapshot:   "the replica wakes while the parent's snapshot has all records",
		sendsWholeSnapshot:          "the host sends the snapshot that it began with",
		compactsBeforeShedding:      "the host takes a snapshot while it has all records",
		loadsSeedAtStart:            "a dormant replica loads its snapshot after a restart",
		readsWhileDormant:           "a dormant replica answers reads",
		loadsBesideParent:           "the child loads its seed beside the parent",
		forgetsLoan:                 "a parent that has lent its memory loads its snapshot after a restart",
		reclaimsBeforeChildSnapshot: "the parent wakes while the child's snapshot has all records",
	} {
		r := search.Run(roomModel{fault}, most)
		found := r.Wrong != ""
		if found != (fault != noRoomFault) {
			t.Errorf("%s: %v", what, r)
		}
	}
}
