package view_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestPreviewsShowOnlyCommittedPartsAndNeverGuessTooHigh(t *testing.T) {
	t.Parallel()
	key := []byte("{a}key")
	for name, tc := range map[string]struct {
		acknowledged bool
		first        op.Op      // of the part
		meanwhile    []op.Write // between the preview and Finish
		shown        bool
		tooLowBy     uint64
	}{
		"undecided":           {first: Set("{a}first", "2")},
		"committed":           {acknowledged: true, first: Set("{a}first", "2"), shown: true},
		"behind another slot": {acknowledged: true, first: Set("{b}first", "2"), shown: true},
		"behind event names":  {acknowledged: true, first: op.XXHash.AttachNames(op.EventNames{Key: key}, 0), shown: true},
		"behind a transient":  {acknowledged: true, first: op.XXHash.Transient([]byte("{a}brief")), shown: true},
		"behind a removal":    {acknowledged: true, first: op.Delete{Key: []byte("{a}first")}},
		"a write in the slot": {acknowledged: true, first: Set("{a}first", "2"), meanwhile: []op.Write{Set("{a}other", "1")}, shown: true, tooLowBy: 1},
	} {
		f := raftfsm.New(raftfsm.Config{Acknowledged: func(op.Attempt) bool { return tc.acknowledged }})
		Do(t, f, 1, Set("{a}first", "1"), Set("{a}key", "old"))
		attempt := AttemptOf(1, 1)
		ticket := op.Ticket{Reservation: 1, Quiet: true}.Compare(op.XXHash.SlotOf(key))
		Do(t, f, 2, txnop.Prepare{Attempt: attempt, Compares: []op.Compare{ticket}, Ops: []op.Op{tc.first, Set("{a}key", "new")}})

		var guess op.Record
		shown, _ := f.Reads().View(key, 2, nil, func(v op.GroupView) { guess, _ = v.Lookup(key) })
		Do(t, f, 3, append(tc.meanwhile, txnop.Finish{Attempt: attempt, Commit: true})...)
		stored := Get(f, "{a}key", 3)
		if shown != tc.shown || shown && (string(guess.Value) != "new" || guess.Version+tc.tooLowBy != stored.Version) {
			t.Errorf("%s: shown %v, as %q with version %d; Finish gives version %d", name, shown, guess.Value, guess.Version, stored.Version)
		}
	}
}
