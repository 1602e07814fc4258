package archive

import (
	"bytes"
	"os"
	"testing"

	"filippo.io/age"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/transfer/backup"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// TestFormat1OpensWhole reads what a real node has archived. Never write these files anew. The node had a snapshot and a log of release
// 1.1.0. Then came an upgrade, a flush and its undo, a restart with encryption, and a split.
func TestFormat1OpensWhole(t *testing.T) {
	identities := must(age.ParseIdentities(bytes.NewReader(must(os.ReadFile("testdata/format1.txt")))))
	store := must(objectstore.Open("testdata/format1", objectstore.Options{}))
	r := NewReader(must(Open(t.Context(), store, Keys{Identities: identities})))
	if report := must(r.Verify(t.Context())); report.Entries != 26 || report.Digests != 21 || len(report.Problems) > 0 {
		t.Errorf("got %+v, want 26 entries and 21 digests", report)
	}
	for when, want := range map[When]string{
		{Time: 1798524089053}:          "12",
		{Time: 1798524095000}:          "32",
		{Before: clusterop.PointFlush}: "42",
		{Before: clusterop.PointUndo}:  "",
		{}:                             "526",
	} {
		values, _, err := stateAt(t.Context(), r, when)
		if got := values["a"] + values["b"] + values["c"]; got != want || err != nil {
			t.Errorf("%+v: got %q, %v; want %q", when, got, err, want)
		}
	}
	var file bytes.Buffer
	latest := must(r.Choose(t.Context(), When{}))
	must(0, latest.WriteBackup(t.Context(), &file, must(latest.Configuration(t.Context()))))
	summary := must(must(backup.NewReader(&file)).Summarize())
	if policy := summary.Settings.Policy().String(); policy != "noeviction" || len(summary.Groups) != 2 {
		t.Errorf("the backup has the policy %s and %d groups, want noeviction and 2", policy, len(summary.Groups))
	}
}
