package reconcile_test

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/reconcile"
	"github.com/ringraft/ringraft/server"
)

func newCluster(t *testing.T) (*proxy.Cluster, *client.Client) {
	t.Helper()
	nodes := proxy.Start(t, server.LocalConfig{Groups: 4})
	c, err := client.New(t.Context(), client.Config{Endpoints: nodes.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return nodes, c
}

func listOf(records []reconcile.Record) iter.Seq2[reconcile.Record, error] {
	return func(yield func(reconcile.Record, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
	}
}

// differences returns what a comparison finds, as sorted text.
func differences(t interface{ Fatal(...any) }, all iter.Seq2[reconcile.Difference, error]) []string {
	var found []string
	for d, err := range all {
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, fmt.Sprintf("%s: %s, here %q, there %q", d.Key, d.Kind, d.Here, d.There))
	}
	slices.Sort(found)
	return found
}

// expected is what the simplest comparison finds: in memory, record by record.
func expected(here map[string]string, there []reconcile.Record) []string {
	var found []string
	note := func(key string, kind reconcile.Kind, here, there string) {
		found = append(found, fmt.Sprintf("%s: %s, here %q, there %q", key, kind, here, there))
	}
	listed := map[string]bool{}
	for _, r := range there {
		value, ok := here[r.Key]
		switch {
		case listed[r.Key]:
			note(r.Key, reconcile.Repeated, value, string(r.Value))
		case !ok:
			note(r.Key, reconcile.MissingHere, "", string(r.Value))
		case value != string(r.Value):
			note(r.Key, reconcile.Different, value, string(r.Value))
		}
		listed[r.Key] = true
	}
	for key, value := range here {
		if !listed[key] {
			note(key, reconcile.MissingThere, value, "")
		}
	}
	slices.Sort(found)
	return found
}

// TestEveryDifferenceIsFound compares random records with random lists, in so little memory that most of the sorting is on disk. Many keys
// have the same slot.
func TestEveryDifferenceIsFound(t *testing.T) {
	t.Parallel()
	_, c := newCluster(t)
	dir := t.TempDir()
	runs := 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		prefix := fmt.Sprintf("run%d/", runs)
		keys := rapid.Custom(func(t *rapid.T) string {
			tag := rapid.SampledFrom([]string{"", "{same}"}).Draw(t, "tag")
			return fmt.Sprintf("%s%s%d", prefix, tag, rapid.IntRange(0, 40).Draw(t, "n"))
		})
		value := rapid.StringN(0, 2, 8)
		here := rapid.MapOfN(keys, value, 0, 60).Draw(t, "here")
		var pairs []client.Pair
		for key, value := range here {
			pairs = append(pairs, client.Pair{Key: key, Value: []byte(value)})
		}
		if _, err := c.SetMany(t.Context(), pairs); err != nil {
			t.Fatal(err)
		}
		there := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) reconcile.Record {
			r := reconcile.Record{Key: keys.Draw(t, "key")}
			if equal, ok := here[r.Key]; ok && rapid.Bool().Draw(t, "equal") {
				r.Value = []byte(equal)
			} else {
				r.Value = []byte(value.Draw(t, "value"))
			}
			return r
		}), 0, 60).Draw(t, "there")
		comparison := reconcile.Comparison{Client: c, Prefix: prefix, Memory: rapid.SampledFrom([]int{1, 500, 0}).Draw(t, "memory"), Dir: dir}
		got, want := differences(t, comparison.Differences(t.Context(), listOf(there))), expected(here, there)
		if !slices.Equal(got, want) {
			t.Fatalf("found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		if comparison.Here != int64(len(here)) || comparison.There != int64(len(there)) {
			t.Fatalf("compared %d with %d records, want %d with %d", comparison.Here, comparison.There, len(here), len(there))
		}
	})
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%d files are left behind, %v", len(left), err)
	}
}

// TestChangesDuringAComparisonAreNoDifferences: all records get the value of the list, or go, after they were scanned.
func TestChangesDuringAComparisonAreNoDifferences(t *testing.T) {
	t.Parallel()
	nodes, c := newCluster(t)
	for _, key := range []string{"pay/changed", "pay/deleted", "pay/stays"} {
		if _, err := c.Set(t.Context(), key, []byte("old")); err != nil {
			t.Fatal(err)
		}
	}
	change := sync.OnceFunc(func() {
		nodes.Do(t.Context(), op.Request{Op: op.Set{Key: []byte("pay/changed"), Value: []byte("new")}})
		nodes.Do(t.Context(), op.Request{Op: op.Set{Key: []byte("pay/created"), Value: []byte("new")}})
		nodes.Do(t.Context(), op.Request{Op: op.Delete{Key: []byte("pay/deleted")}})
	})
	var scans atomic.Int32
	nodes.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if scan, ok := req.Op.(op.Scan); ok && scan.Last == op.Slots-1 {
			scans.Add(1)
		}
		if _, ok := req.Op.(op.MGet); ok && scans.Load() > 0 {
			change() // the groups are read at the same time, and each read waits for all changes
		}
		return nil
	})
	comparison := reconcile.Comparison{Client: c, Prefix: "pay/"}
	got := differences(t, comparison.Differences(t.Context(), listOf([]reconcile.Record{
		{Key: "pay/changed", Value: []byte("new")}, {Key: "pay/created", Value: []byte("new")}, {Key: "pay/stays", Value: []byte("new")},
	})))
	if want := []string{`pay/stays: different, here "old", there "new"`}; !slices.Equal(got, want) || scans.Load() != 1 {
		t.Errorf("found %q after %d scans, want %q", got, scans.Load(), want)
	}
}

func TestALineThatCannotBeReadEndsTheComparison(t *testing.T) {
	t.Parallel()
	_, c := newCluster(t)
	for what, test := range map[string]struct {
		list iter.Seq2[reconcile.Record, error]
		want string
	}{
		"another prefix": {listOf([]reconcile.Record{{Key: "order/1"}}), `"order/1" does not start with the prefix "pay/"`},
		"a long key":     {listOf([]reconcile.Record{{Key: "pay/" + strings.Repeat("k", op.MaxLongKey)}}), "it must have 1 to 32768"},
		"a broken line":  {reconcile.JSONLines(strings.NewReader("{\"key\":\"pay/1\",\"value\":\"\"}\n{"), reconcile.Format{}), "line 2"},
	} {
		comparison := reconcile.Comparison{Client: c, Prefix: "pay/"}
		var last error
		for d, err := range comparison.Differences(t.Context(), test.list) {
			if err == nil {
				t.Errorf("%s: found %v", what, d)
			}
			last = err
		}
		if last == nil || !strings.Contains(last.Error(), test.want) {
			t.Errorf("%s: the error is %v, want %q in it", what, last, test.want)
		}
	}
}
