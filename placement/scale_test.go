package placement_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/placement"
)

const (
	scaleFile  = "../docs/reference/large-clusters.md"
	scaleStart = "<!-- simulation: go test ./placement -run Scale -update -->\n"
	scaleEnd   = "<!-- end of simulation -->\n"
)

// TestScale lets clusters with 1 TiB of data grow, shrink and break. docs/reference/large-clusters.md has the table and the pictures of it.
func TestScale(t *testing.T) {
	t.Parallel()
	const data = 1 << 40
	formed := map[int]*fleet{100: newFleet(t, 100, 384, data), 150: newFleet(t, 150, 384, data)}
	rows := "| change | moves | GiB sent | of the least possible | time | load of the nodes, % of the mean | most groups that a node leads | pairs that share a group |\n|---|---|---|---|---|---|---|---|\n"
	pictures := map[string]string{}
	for _, tc := range []struct {
		name    string
		nodes   int
		picture string
		event   func(*fleet) (least int64) // returns how many bytes must be sent
	}{
		{"one node joins 150", 150, "", func(f *fleet) int64 { f.join(150); return 3 * data / 151 }},
		{"one of 150 leaves", 150, "", func(f *fleet) int64 { return f.leave(1) }},
		{"ten of 150 leave", 150, "scale-leave", func(f *fleet) int64 { return f.leave(10) }},
		{"one of 150 dies, and is replaced after 10 minutes", 150, "", func(f *fleet) int64 { f.silence(7); return f.has()["n007"] }},
		{"100 nodes grow to 150", 100, "scale-grow", func(f *fleet) int64 {
			for i := range 50 {
				f.join(100 + i)
			}
			return data
		}},
		{"a zone of 50 is silent for an hour", 150, "", func(f *fleet) int64 {
			for i := range 50 {
				f.silence(3 * i)
			}
			f.settle()
			f.now = time.Hour
			clear(f.Silent)
			return 0
		}},
	} {
		f := formed[tc.nodes].copyFor(t)
		least := tc.event(f)
		f.settle()
		end := f.loads[len(f.loads)-1]
		low, high := 100*end.low/end.mean, 100*end.high/end.mean
		_, most := f.leads()
		ratio := "–"
		if least > 0 {
			ratio = fmt.Sprintf("%.2f", float64(f.sent)/float64(least))
		}
		rows += fmt.Sprintf("| %s | %d | %.0f | %s | %v | %.0f–%.0f | %d | %d |\n", tc.name, f.moves, float64(f.sent)/gib, ratio, f.now, low, high, most, placement.SharingPairs(f.Map))
		if low < 85 || high > 115 {
			t.Errorf("%s: nodes have %.0f to %.0f %% of the mean load", tc.name, low, high)
		}
		if float64(f.sent-f.gathered) > 1.3*float64(least) || f.gathered > least {
			t.Errorf("%s: %d bytes are sent, %d of them for fewer copysets; %d are enough", tc.name, f.sent, f.gathered, least)
		}
		if held := 3 * len(f.Groups) / len(f.has()); most > held+2 {
			t.Errorf("%s: a node leads %d groups", tc.name, most)
		}
		if tc.picture != "" {
			pictures[tc.picture] = loadChart("GiB per node while "+tc.name, f.loads)
		}
	}
	t.Log("\n" + rows)
	doc, err := os.ReadFile(scaleFile)
	before, rest, found := strings.Cut(string(doc), scaleStart)
	_, after, ends := strings.Cut(rest, scaleEnd)
	if err != nil || !found || !ends {
		t.Fatalf("%s lacks %q and %q, %v", scaleFile, scaleStart, scaleEnd, err)
	}
	compare(t, scaleFile, string(doc), before+scaleStart+rows+scaleEnd+after)
	for name, want := range pictures {
		file := "../docs/plots/" + name + ".svg"
		now, _ := os.ReadFile(file)
		compare(t, file, string(now), want)
	}
}

// compare checks a file of the documentation. With the flag -update, of package scenario, it writes it anew.
func compare(t *testing.T, file, now, want string) {
	t.Helper()
	if now == want {
		return
	}
	if flag.Lookup("update").Value.String() != "true" {
		t.Errorf("%s is out of date: run go test ./placement -run Scale -update", file)
	} else if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
		t.Error(err)
	}
}

// TestReplicasStayWhileSizesChangeALittle, so none moves back and forth.
func TestReplicasStayWhileSizesChangeALittle(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 30, 90, 300*gib)
	formed, random := maps.Clone(f.Bytes), rand.New(rand.NewPCG(3, 4))
	for range 300 {
		for _, g := range f.Groups {
			f.Bytes[g.ID] = int64(float64(formed[g.ID]) * (0.9 + 0.2*random.Float64()))
		}
		f.settle()
	}
	if f.moves > 0 {
		t.Errorf("%d replicas have moved", f.moves)
	}
}
