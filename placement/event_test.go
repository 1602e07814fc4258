package placement

import (
	"slices"
	"testing"
)

// TestEventsSayWhatHasChanged between two maps, in sentences.
func TestEventsSayWhatHasChanged(t *testing.T) {
	t.Parallel()
	must := func(m Map, err error) Map {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	nodes := []Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}, {ID: "n4"}}
	first := must(New("c", nodes, 1, 3, Settings{}))
	first.FeatureLevel = 7
	group := first.Groups[0]
	from := group.Replicas[0]
	moving := must(first.WithChange(1, Change{Add: Replica{Node: "n4"}, Drop: &from, Why: "is leaving"}))
	change := moving.Groups[0].Change.ID
	restoring := must(first.WithRestore())
	child := Child{Replicas: []Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n4"}}}
	dividing := must(first.WithChange(1, Change{Child: &child, Why: "a node would have no replica"}))
	division := "splitting group 1 onto n1, n2, n4 (a node would have no replica)"
	move := "group 1: the replica on " + from.Node + ", which is leaving, moves to n4"
	for name, test := range map[string]struct {
		before, after Map
		why           string
		want          []string
	}{
		"the first map":                  {Map{}, first, "", []string{"the cluster has formed; number of nodes: 4"}},
		"nothing":                        {first, first, "", nil},
		"a preferred leader":             {first, must(first.WithPreferred(1, group.Replicas[1].Node)), "", nil},
		"a new node":                     {first, must(first.WithJoined(Node{ID: "n5"})), "", []string{"n5 has joined"}},
		"a node that leaves":             {first, must(first.WithState("n2", Leaving)), "", []string{"n2 is leaving"}},
		"a node that stays":              {must(first.WithState("n2", Leaving)), must(must(first.WithState("n2", Leaving)).WithState("n2", Member)), "", []string{"n2 is no longer leaving"}},
		"a silent node":                  {first, must(first.WithState("n2", Lost)), "it has been silent for 10 min", []string{"n2 is declared lost: it has been silent for 10 min"}},
		"a node that an operator lost":   {first, must(first.WithState("n2", Lost)), "", []string{"n2 is declared lost"}},
		"a new node with an old name":    {must(first.WithState("n2", Lost)), must(must(first.WithState("n2", Lost)).WithJoined(Node{ID: "n2", Incarnation: "b"})), "", []string{"n2 has joined"}},
		"a node that is gone":            {must(first.WithJoined(Node{ID: "n5"})), first, "", []string{"n5 was removed"}},
		"a change that begins":           {first, moving, "", []string{move}},
		"a change that is done":          {moving, moving.WithoutChange(1, change, true), "", []string{"done: " + move}},
		"a change without progress":      {moving, moving.WithoutChange(1, change, false), "it made no progress for 5 min", []string{"group 1: the new replica on n4 is abandoned: it made no progress for 5 min"}},
		"a change to a node that leaves": {moving, must(moving.WithState("n4", Leaving)), "", []string{"n4 is leaving", "group 1: the new replica on n4 is abandoned: n4 is leaving"}},
		"a split that begins":            {first, dividing, "", []string{division}},
		"a split that is done":           {dividing, dividing.WithChild(1, change, true, 9), "", []string{"done: " + division}},
		"a split that is given up":       {dividing, dividing.WithChild(1, change, false, 0), "the new group does not answer", []string{"split of group 1 aborted: the new group does not answer"}},
		"a split to a node that leaves":  {dividing, must(dividing.WithState("n4", Leaving)), "", []string{"n4 is leaving", "split of group 1 aborted: n4 is leaving"}},
		"a recovered group":              {first, must(first.WithRecovered(1, from.Node)), "", []string{"group 1 recovers from its replica on " + from.Node + ", since the others were lost"}},
		"a restore":                      {first, restoring, "", []string{"a backup is being restored"}},
		"a restore that is done":         {restoring, restoring.WithoutRestore(restoring.Epoch, true), "", []string{"done: all records are those of the backup"}},
		"a restore that is given up":     {restoring, restoring.WithoutRestore(restoring.Epoch, false), "", []string{"the backup is not restored; no record has changed"}},
		"another restore":                {restoring, must(restoring.WithRestore()), "", []string{"the backup is not restored; no record has changed", "a backup is being restored"}},
		"a setting":                      {first, must(first.WithSetting("max-bytes", "1GiB")), "", []string{"max-bytes is 1GiB now"}},
		"a feature level":                {first, must(first.WithFeatures(8)), "", []string{"the feature level is 8 now"}},
	} {
		var got []string
		for _, e := range EventsBetween(test.before, test.after, test.why) {
			got = append(got, e.String())
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
