package archive

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/memstore"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestAnotherClusterGetsAFolderOfItsOwn(t *testing.T) {
	for _, descriptorLost := range []bool{false, true} {
		r := newRecorder(t, true, Keys{})
		if descriptorLost {
			must(0, r.store.Delete(t.Context(), []string{descriptorName}))
		}
		before := r.store.Objects()
		created := must(Create(t.Context(), r.store, "c2", second(1)))
		must(created.PutPoint(t.Context(), Point{Time: second(999), Reason: clusterop.PointPeriodic, Marks: []Mark{{}}}))
		must(0, created.Prune(t.Context(), Limits{Now: second(999), MaxBytes: 1}))
		for name, content := range before {
			if !bytes.Equal(r.store.Objects()[name], content) {
				t.Errorf("%s of the first cluster has changed", name)
			}
		}
		if descriptorLost {
			must(Create(t.Context(), r.store, "c1", second(2)))
		}
		for cluster, want := range map[string]string{"c1": "memory", "c2": "memory/cluster-c2"} {
			if got := must(OpenOwn(t.Context(), r.store, cluster)).String(); got != want {
				t.Errorf("%s has %s, want %s", cluster, got, want)
			}
		}
	}
}

func TestTheLatestStateIsThatOfTheClusterWithTheData(t *testing.T) {
	type cluster struct {
		began, ended int // seconds
		last         Point
	}
	full, blank, restored := Point{}, Point{Blank: true}, Point{Restored: true}
	for name, c := range map[string]struct {
		clusters []cluster
		want     string
	}{
		"a rebuilt one":             {[]cluster{{0, 100, full}, {200, 300, restored}}, "c1"},
		"one that was never filled": {[]cluster{{0, 100, full}, {200, 300, restored}, {400, 500, blank}}, "c1"},
		"an empty predecessor":      {[]cluster{{0, 100, blank}, {200, 300, full}}, "c1"},
		"writes without a restore":  {[]cluster{{0, 100, full}, {200, 300, full}}, "was not restored"},
		"a copy for tests":          {[]cluster{{0, 900, full}, {200, 300, restored}}, "at the same time"},
	} {
		store := memstore.New(nil)
		for i, one := range c.clusters {
			p := one.last
			p.Time = second(one.ended)
			p.Reason = clusterop.PointPeriodic
			p.Marks = []Mark{{}}
			must(must(Create(t.Context(), store, fmt.Sprint("c", i), second(one.began))).PutPoint(t.Context(), p))
		}
		latest, err := must(OpenAll(t.Context(), store, Keys{})).Latest(t.Context())
		if err == nil && latest.Cluster != c.want || err != nil && (len(c.want) == 2 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, %v; want %s", name, latest, err, c.want)
		}
	}
}

func TestClustersThatBeginTogetherEachKeepTheirArchive(t *testing.T) {
	for delay := range 8 {
		bubble.Test(t, func(t *testing.T) {
			store := memstore.New(nil)
			store.SetFault(func(context.Context) error {
				time.Sleep(time.Second)
				return nil
			})
			var creating sync.WaitGroup
			for i, cluster := range []string{"c1", "c2", "c1"} {
				creating.Go(func() {
					time.Sleep(time.Duration(i*delay) * 400 * time.Millisecond)
					created := must(Create(t.Context(), store, cluster, second(1)))
					time.Sleep(time.Minute)
					found, err := OpenOwn(t.Context(), store, cluster)
					if err != nil || found.ID != created.ID {
						t.Errorf("delay %d: %s has lost its archive %s: %v", delay, cluster, created, err)
					}
				})
			}
			creating.Wait()
			if all := must(OpenAll(t.Context(), store, Keys{})); len(all) != 2 {
				t.Errorf("delay %d: got the archives %v, want two", delay, all)
			}
		})
	}
}
