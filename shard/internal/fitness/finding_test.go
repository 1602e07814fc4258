package fitness

import (
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
)

func TestEachFaultOutlastsItsCauseForLonger(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var f finding
		hold := func() (minutes int) {
			f.raise(clusterop.PacketLoss, "")
			for ; f.current().Fault != ""; minutes++ {
				time.Sleep(time.Minute)
				f.relieve()
			}
			return minutes
		}
		got := []int{hold(), hold(), hold(), hold(), hold(), hold()}
		time.Sleep(maxFailures * forgetAfter)
		got = append(got, hold())
		if want := []int{1, 2, 4, 8, 16, 16, 1}; !slices.Equal(got, want) {
			t.Errorf("the faults last for %v minutes, want %v", got, want)
		}
	})
}

func TestOnlyFailuresPutANodeOnProbation(t *testing.T) {
	t.Parallel()
	up := roster.Member{Ready: true}
	down := roster.Member{Ready: true, Down: true}
	for name, test := range map[string]struct {
		n2, n3 roster.Member
		want   time.Duration
	}{
		"it fails":             {down, up, 2 * firstProbation},
		"it has said it stops": {roster.Member{Down: true}, up, 0},
		"this node is cut off": {down, down, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := probations{byNode: map[string]*absences{}}
			for range 3 {
				p.note(map[string]roster.Member{"n1": up, "n2": test.n2, "n3": test.n3})
				p.note(map[string]roster.Member{"n1": up, "n2": up, "n3": up})
			}
			if got := p.left("n2"); got != test.want {
				t.Errorf("%s: %v, want %v", name, got, test.want)
			}
		})
	}
}

func TestEachNodeIsProbedByFourAtMost(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]int{1: 0, 2: 1, 3: 2, 5: 4, 50: 4} {
		var nodes []placement.Node
		for i := range size {
			nodes = append(nodes, placement.Node{ID: string(rune('A' + i))})
		}
		probers := map[string]int{}
		for _, self := range nodes {
			for _, probed := range probedBy(self.ID, nodes) {
				probers[probed.ID]++
			}
		}
		for _, node := range nodes {
			if probers[node.ID] != want {
				t.Errorf("%d nodes: %s has %d probers, want %d", size, node.ID, probers[node.ID], want)
			}
		}
	}
}
