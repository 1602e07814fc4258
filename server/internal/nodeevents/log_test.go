package nodeevents

import (
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func survey(second int64, stateOfN2, master string) Survey {
	nodes := []clusterop.NodeStatus{{Node: "n1", State: "up"}, {Node: "n2", State: stateOfN2}}
	return Survey{By: "n1", Begun: time.Unix(second, 0), Time: second, Nodes: nodes, Master: master}
}

func TestEachChangeIsOneEvent(t *testing.T) {
	var l Log
	for _, s := range []Survey{
		survey(1, "down", ""), survey(2, "up", "n2"), // the cluster starts
		survey(4, "down", ""), survey(3, "up", "n2"), // a slow survey
		survey(5, "down", "n1"), {Begun: time.Unix(6, 0)}, survey(7, "up", "n1"), survey(8, "draining", "n1"),
	} {
		l.Record(s)
	}
	want := []Event{{4, "n2 is down, as n1 sees it"}, {5, "n1 is the master now, in place of n2"}, {7, "n2 answers again"}}
	if got := l.All(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyTheLastEventsStay(t *testing.T) {
	var l Log
	for i := range int64(2 * maxEvents) {
		l.Record(survey(i, []string{"up", "down"}[i%2], ""))
	}
	if got := l.All(); len(got) != maxEvents || got[0].Time != maxEvents {
		t.Errorf("%d events from time %d on, want the last %d", len(got), got[0].Time, maxEvents)
	}
}
