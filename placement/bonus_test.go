package placement

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// A node has nine of these for records, and tells eight as its room.
const ninth = 100 << 20

func bonusCluster(t *testing.T, settings Settings) Map {
	t.Helper()
	nodes := make([]Node, 3)
	for i := range nodes {
		nodes[i] = Node{ID: fmt.Sprint("n", i), Room: 8 * ninth}
	}
	m, err := New("c", nodes, 1, 3, settings)
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = op.NewestFeatures
	return m.WithLimits()
}

// holding returns the report of a cluster with one group, whose records take so much more memory than they count for.
func holding(bytes int64, overhead float64) Report {
	usage := Usage{Applied: 1, Bytes: bytes, Held: bytes + int64(float64(bytes)*overhead) + 1}
	return Report{Standalone: true, Logical: map[uint64]int64{1: bytes}, Usage: map[uint64]Usage{1: usage}}
}

func afterSurvey(t *testing.T, m Map, r Report) Map {
	t.Helper()
	if division, due := NewPlanner(m, r).NextDivision(); due {
		m = m.WithDivision(division).WithLimits()
	}
	if division, due := NewPlanner(m, r).NextDivision(); due || m.Check() != nil {
		t.Fatalf("the same report asks for %+v again, or the map is invalid: %v", division, m.Check())
	}
	return m
}

func TestACacheFillsTheMemoryThatItsValuesDoNotWaste(t *testing.T) {
	t.Parallel()
	for _, overhead := range []float64{-0.2, 0, 0.01, 0.03, 0.07, 0.125, 0.2} {
		for _, first := range []int64{0, wholeBonus} { // after an upgrade, and in a new cluster
			m := bonusCluster(t, Settings{Automatic: true})
			m.Bonus = first
			m = m.WithLimits()
			for bytes := int64(0); bytes < m.Capacity(); bytes += ninth / 4 {
				m = afterSurvey(t, m, holding(bytes, overhead))
			}
			want := min(max(9*ninth/(1+overhead), 8*ninth), 9*ninth)
			if ratio := float64(m.Capacity()) / want; ratio < 0.99 || ratio > 1.01 || m.Capacity() < 8*ninth {
				t.Errorf("overhead %v, first bonus %d: a capacity of %d, want %.0f", overhead, first, m.Capacity(), want)
			}
		}
	}
}

func TestTheBonusEvictsOnlyWhenANodeIsOverItsMemory(t *testing.T) {
	t.Parallel()
	splitting := func(m *Map, r *Report) { r.Shedding = r.Usage }
	for name, tc := range map[string]struct {
		overhead float64
		change   func(*Map, *Report)
		evicts   bool
	}{
		"within the grace":   {overhead: 0.012},
		"beyond it":          {overhead: 0.05, evicts: true},
		"while groups split": {overhead: 0.05, change: splitting},
	} {
		m := bonusCluster(t, Settings{Automatic: true})
		m.Bonus = m.MostBonus()
		m = m.WithLimits()
		r := holding(m.Capacity(), tc.overhead)
		if tc.change != nil {
			tc.change(&m, &r)
		}
		if after := afterSurvey(t, m, r).Capacity(); after < m.Capacity() != tc.evicts {
			t.Errorf("%s: the capacity goes from %d to %d", name, m.Capacity(), after)
		}
	}
}

func TestAFullClusterFitsIntoAnEqualOne(t *testing.T) {
	t.Parallel()
	const overhead = 0.06
	empty := bonusCluster(t, Settings{Automatic: true})
	empty = afterSurvey(t, empty, holding(0, 0))
	full := empty
	for bytes := int64(0); bytes < full.Capacity(); bytes += ninth / 8 {
		full = afterSurvey(t, full, holding(bytes, overhead))
	}
	if restored := afterSurvey(t, empty, holding(full.Capacity(), overhead)); restored.Capacity() < full.Capacity() {
		t.Errorf("the restored cluster holds %d of %d bytes", restored.Capacity(), full.Capacity())
	}
}

func TestTheBonusLeavesChosenLimitsAlone(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]Settings{
		"max-bytes": {MaxBytes: 9 * ninth},
		"maxmemory": {Automatic: true, MaxMemory: 8 * ninth},
	} {
		m := bonusCluster(t, settings)
		limit := m.MaxBytesOf(1)
		for _, overhead := range []float64{0, 0.2} {
			m = afterSurvey(t, m, holding(limit, overhead))
			if m.MaxBytesOf(1) != limit {
				t.Errorf("%s, overhead %v: the limit goes from %d to %d", name, overhead, limit, m.MaxBytesOf(1))
			}
		}
	}
}

func TestTheBonusWaitsForAllGroups(t *testing.T) {
	t.Parallel()
	m := bonusCluster(t, Settings{Automatic: true})
	if bonus := afterSurvey(t, m, Report{}).Bonus; bonus != 0 {
		t.Errorf("a bonus of %d without a report", bonus)
	}
}
