package archivehealth

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const now = 10_000_000

// archiving returns a node whose newest restore point is so many seconds old.
func archiving(name string, age int64) clusterop.NodeStatus {
	return clusterop.NodeStatus{Node: name, State: "up", Time: now, Archive: &clusterop.ArchiveStatus{Location: "/a", Started: now - 1000, Newest: now - age*1000}}
}

// waiting returns a node that started so many seconds ago, and knows no restore point.
func waiting(name string, age int64) clusterop.NodeStatus {
	return clusterop.NodeStatus{Node: name, State: "up", Time: now, Archive: &clusterop.ArchiveStatus{Location: "/a", Started: now - age*1000}}
}

func TestSummaryHasTheAgeAndWarnings(t *testing.T) {
	t.Parallel()
	good := archiving("n1", 5)
	failing := archiving("n2", 5)
	failing.Archive.Problem = "access denied"
	elsewhere := archiving("n2", 5)
	elsewhere.Archive.Location = "/b"
	apart, newGap, oldGap := archiving("n2", 5), archiving("n2", 5), archiving("n2", 5)
	apart.Archive.Unshared = true
	newGap.Archive.LastGap = now - 3599_000
	oldGap.Archive.LastGap = now - 3600_000
	for name, c := range map[string]struct {
		first, second clusterop.NodeStatus
		age           int64    // seconds
		warnings      []string // a part of each
	}{
		"the newest point counts": {archiving("n1", 900), archiving("n2", 60), 60, nil},
		"a clock is behind":       {good, archiving("n2", -3), 0, nil},
		"a node is down":          {good, clusterop.NodeStatus{Node: "n2", State: "down"}, 5, nil},
		"a new cluster":           {waiting("n1", 3), waiting("n2", 4), 4, nil},
		"a restart hides nothing": {waiting("n1", 1), archiving("n2", 61), 61, []string{"behind, the newest restore point is 1m1s old"}},
		"never a point":           {waiting("n1", 1), waiting("n2", 600), 600, []string{"behind, no restore point"}},
		"uploads fail":            {good, failing, 5, []string{"fail on n2: access denied"}},
		"only some nodes archive": {good, clusterop.NodeStatus{Node: "n2", State: "up"}, 5, []string{"no archive is set on n2:"}},
		"a directory of its own":  {good, apart, 5, []string{"not shared with n2: mount the same directory at /a"}},
		"a new gap":               {good, newGap, 5, []string{"a gap before 1970-01-01T01:46:41Z"}},
		"an old gap":              {good, oldGap, 5, nil},
		"locations differ":        {good, elsewhere, 5, []string{"(/a on n1; /b on n2)"}},
	} {
		got := Summarize([]clusterop.NodeStatus{c.first, c.second})
		if got.AgeMillis != c.age*1000 || !slices.EqualFunc(got.Warnings, c.warnings, strings.Contains) {
			t.Errorf("%s: %d ms, %q; want %d s, %q", name, got.AgeMillis, got.Warnings, c.age, c.warnings)
		}
	}
}

func TestNoArchiveHasNoSummary(t *testing.T) {
	t.Parallel()
	if got := Summarize([]clusterop.NodeStatus{{Node: "n1", State: "up"}}); got != nil {
		t.Errorf("summary = %v, want nil", got)
	}
}
