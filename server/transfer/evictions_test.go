package transfer

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
)

func statusWith(evicted uint64) []clusterop.NodeStatus {
	return []clusterop.NodeStatus{{Node: "n1", Replicas: []clusterop.ReplicaStatus{{Group: 1, Applied: 7, Evicted: 100 + evicted}}}}
}

func feedPage(keys ...[]byte) op.Result {
	res := op.Result{Next: op.Cursor{Index: 9}.Append(nil)}
	for _, key := range keys {
		res.Detail = op.AppendEvent(res.Detail, &op.Event{Why: op.WhyEvicted, Key: key})
	}
	return res
}

func TestEvictionsSayWhenNamesAreMissing(t *testing.T) {
	t.Parallel()
	journal := database.Key(database.MigrationDB, []byte(database.MigrationName))
	keys := feedPage([]byte("a\x1b[2J"), journal, database.Key(3, []byte("b\xff")))
	gone := feedPage()
	gone.Unmet = true
	const named = `"a\x1b[2J", "b\xff" in database 3`
	for name, tc := range map[string]struct {
		evicted uint64
		pages   []op.Result
		want    string
	}{
		"nothing evicted": {},
		"all are named":   {evicted: 5, pages: []op.Result{keys}, want: "2 keys were evicted: " + named},
		"overflow": {
			evicted: 5, pages: []op.Result{gone, keys},
			want: "5 keys were evicted: " + named + ". Only 2 names are known: " + errOverflow.Error(),
		},
		"unavailable": {
			evicted: 5, pages: []op.Result{op.Fail(op.Unavailable("no leader"))},
			want: "5 keys were evicted. Their names are missing: reading them has failed: no leader",
		},
	} {
		cluster := scripted{ask: func(o op.Op) (op.Result, error) {
			if len(tc.pages) == 0 {
				t.Fatalf("%s: a needless request %+v", name, o)
			}
			res := tc.pages[0]
			tc.pages = tc.pages[1:]
			if res.Err != nil {
				return res, res.Err
			}
			return res, nil
		}}
		placed := oneGroup()
		status := func(context.Context) ([]clusterop.NodeStatus, error) { return statusWith(tc.evicted), nil }
		evicted, err := WatchEvictions(cluster, placed, statusWith(0), status).Count(t.Context(), 0)
		got := ""
		if evicted != nil {
			got = evicted.Describe()
		}
		if err != nil || got != tc.want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, tc.want)
		}
	}
}

func TestNamesKeepTheFirstDifferentOnes(t *testing.T) {
	t.Parallel()
	var names Names
	names.Add([]byte(strings.Repeat("x", nameBytes+1)))
	for i := range 40 {
		names.Add(fmt.Append(nil, i/2))
	}
	want := `"` + strings.Repeat("x", nameBytes) + `"…, "0", "1", "2", "3", "4", "5", "6", "7", "8", and more`
	if got := names.String(); got != want || names.Count != 41 {
		t.Errorf("got %d: %s, want 41: %s", names.Count, got, want)
	}
}

func TestTheLastCountWaitsForTheEndOfALoan(t *testing.T) {
	t.Parallel()
	beside := func(borrower clusterop.ReplicaStatus, borrowersEpoch, lendersEpoch uint64) []clusterop.NodeStatus {
		borrower.Group = 1
		borrower.Rules = &clusterop.RuleReport{Epoch: borrowersEpoch}
		lender := clusterop.ReplicaStatus{Group: 2, Bytes: 990, Limit: 1000, Rules: &clusterop.RuleReport{Epoch: lendersEpoch}}
		return []clusterop.NodeStatus{{Node: "n1", Replicas: []clusterop.ReplicaStatus{borrower, lender}}}
	}
	looks := [][]clusterop.NodeStatus{
		beside(clusterop.ReplicaStatus{Bytes: 1500, Limit: 1500, Loan: 500}, 3, 3),
		beside(clusterop.ReplicaStatus{Bytes: 1500, Limit: 1500}, 3, 4), // the map has no loan any more
		beside(clusterop.ReplicaStatus{Bytes: 1000, Limit: 1000, Evicted: 49}, 4, 4),
	}
	status := func(context.Context) ([]clusterop.NodeStatus, error) {
		next := looks[0]
		looks = looks[1:]
		return next, nil
	}
	evicted, err := WatchEvictions(nil, placement.Map{}, looks[0], status).CountAtEnd(t.Context())
	if err != nil || evicted == nil || evicted.Keys != 49 {
		t.Errorf("got %+v, %v, want 49 keys", evicted, err)
	}
}
