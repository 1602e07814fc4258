package placement

import (
	"strings"
	"testing"
)

const twelveNodes = "n1 n2 n3 n4 n5 n6 n7 n8 n9 n10 n11 n12"

// splitting returns a cluster that has begun to double its groups.
func splitting(t *testing.T, m Map) Map {
	t.Helper()
	m = sure(t)(m.WithGroups(2 * len(m.Groups)))
	for _, p := range NewPlanner(m, filled(m, 10)).Next() {
		m = sure(t)(m.WithChange(p.Group, p.Change))
	}
	if m.Groups.numWithChildren() == len(m.Groups) {
		t.Fatal("no split has begun")
	}
	return m
}

func TestNoRepairWaitsBehindASplit(t *testing.T) {
	t.Parallel()
	withReader := roleMap(t, 1, 0, "n1/a n2/b n3/c")
	withReader = sure(t)(withReader.WithJoined(roleNode("n4/d")))
	withReader = settled(t, sure(t)(withReader.WithReaders("d", 1)), Report{Standalone: true})
	for name, m := range map[string]Map{
		"one group":    roleMap(t, 1, 0, "n1 n2 n3"),
		"four groups":  roleMap(t, 4, 0, "n1 n2 n3"),
		"a witness":    roleMap(t, 2, 0, "n1 n2 w1"),
		"a reader":     withReader,
		"twelve nodes": roleMap(t, 16, 0, twelveNodes),
	} {
		m = splitting(t, m)
		report := filled(m, 10)
		if got := NewPlanner(m, report).BlockingSplits(); len(got) > 0 {
			t.Errorf("%s: %d splits are aborted without a repair", name, len(got))
		}
		for _, g := range m.Groups {
			for _, r := range g.Members() {
				report.Broken = map[Site]bool{{g.ID, r.Node}: true}
				aborted := NewPlanner(m, report).BlockingSplits()
				if len(aborted) > 2 { // one at the sender, and one at the receiver
					t.Errorf("%s: %d splits are aborted for one repair", name, len(aborted))
				}
				got := sentences(m.withoutChanges(aborted), report)
				if !strings.Contains(got, "is in quarantine") || strings.Contains(got, "splitting") {
					t.Errorf("%s, group %d on %s: the plan is %q, want only the repair", name, g.ID, r.Node, got)
				}
			}
		}
	}
}

func TestASplitContinuesIfNoRepairIsPossible(t *testing.T) {
	t.Parallel()
	m := splitting(t, roleMap(t, 1, 0, "n1 n2 n3"))
	report := Report{Broken: map[Site]bool{{1, "n3"}: true}, Unfit: map[string]bool{"n3": true}}
	if got := NewPlanner(m, report).BlockingSplits(); len(got) > 0 {
		t.Errorf("aborted: %+v, although no node can take the replica", got)
	}
}
