package linkmatrix

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// cluster has sound links, apart from those that spoil changes.
func cluster(nodes int, spoil func(from string, l *clusterop.Link)) (m placement.Map, answers []clusterop.NodeStatus) {
	for i := range nodes {
		m.Nodes = append(m.Nodes, placement.Node{ID: fmt.Sprint("n", i+1)})
	}
	for _, from := range m.Nodes {
		s := clusterop.NodeStatus{Node: from.ID}
		for _, to := range m.Nodes {
			l := clusterop.Link{To: to.ID, RoundTrip: 300}
			spoil(from.ID, &l)
			if to.ID != from.ID {
				s.Links = append(s.Links, l)
			}
		}
		answers = append(answers, s)
	}
	return m, answers
}

func TestCellsShowRoundTripsLossAndCuts(t *testing.T) {
	t.Parallel()
	m, answers := cluster(3, func(from string, l *clusterop.Link) {
		switch from + l.To {
		case "n1n2":
			l.RoundTrip = 71_400
		case "n1n3":
			l.Out = clusterop.Packets{Sent: 400, Lost: 20}
		case "n2n1":
			*l = clusterop.Link{To: l.To, Error: "timeout"}
		}
	})
	matrix := New(m, answers[:2], Readable)
	var cells []string
	for _, l := range matrix.Links {
		cells = append(cells, l.Text)
	}
	if want := []string{"71", "0.3 (5%)", "cut", "0.3", "?", "?"}; !slices.Equal(cells, want) {
		t.Errorf("got %q, want %q", cells, want)
	}
	if want := "6 links between 3 nodes: 1 cut, 1 lossy, 2 unknown; the median round trip is 0.3 ms, and the longest 71 ms"; matrix.Summary != want {
		t.Errorf("got %q, want %q", matrix.Summary, want)
	}
}

func TestALargeClusterShowsItsWorstLinksInAFixedSize(t *testing.T) {
	t.Parallel()
	size := func(nodes int) int {
		m, answers := cluster(nodes, func(from string, l *clusterop.Link) {
			if from == "n41" && l.To == "n47" {
				l.Error = "timeout"
			}
		})
		matrix := New(m, answers, Readable)
		if len(matrix.Nodes) != Readable || !slices.Contains(matrix.Nodes, "n41") || !slices.Contains(matrix.Nodes, "n47") || !strings.Contains(matrix.Summary, "1 cut") {
			t.Errorf("%d nodes: %s, with %v", nodes, matrix.Summary, matrix.Nodes)
		}
		encoded, _ := json.Marshal(matrix)
		return len(encoded)
	}
	if fifty, hundreds := size(50), size(200); hundreds > fifty+10 {
		t.Errorf("the matrix has %d bytes for 50 nodes, and %d for 200", fifty, hundreds)
	}
}
