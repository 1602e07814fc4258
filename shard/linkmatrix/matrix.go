// Package linkmatrix arranges the links that nodes report as a matrix, for the command line and the dashboard.
//
// Invariant: a matrix has the nodes that were asked for, or a fixed number with the worst links. Its totals cover all links.
package linkmatrix

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// Readable is how many nodes fit on a screen.
const Readable = 12

// The states of a link.
const (
	OK      = "ok"
	Lossy   = "lossy"
	Cut     = "cut"
	Unknown = "unknown" // its node has not reported it
)

// Matrix has the links between some nodes.
type Matrix struct {
	Summary string   `json:"summary"` // of all links of the cluster
	Nodes   []string `json:"nodes"`
	Links   []Link   `json:"links"` // row by row, without those of a node to itself
}

// Link is one direction between two nodes.
type Link struct {
	From      string  `json:"from"`
	To        string  `json:"to"`
	State     string  `json:"state"`
	RoundTrip int64   `json:"round_trip_us,omitempty"`
	Loss      float64 `json:"loss,omitempty"` // from 0 to 1
	Error     string  `json:"error,omitempty"`
	Text      string  `json:"text"` // for its cell
}

// reports has the links by the two nodes.
type reports map[[2]string]clusterop.Link

// New returns the matrix of the wanted nodes. Without any, it takes the nodes with the worst links, at most so many.
func New(m placement.Map, answers []clusterop.NodeStatus, most int, wanted ...string) Matrix {
	reported := reports{}
	for _, s := range answers {
		for _, l := range s.Links {
			reported[[2]string{s.Node, l.To}] = l
		}
	}
	var nodes []string
	for _, n := range m.Nodes {
		nodes = append(nodes, n.ID)
	}
	all := reported.between(nodes)
	shown := wanted
	if len(shown) == 0 {
		shown = worstNodes(nodes, all, most)
	}
	matrix := Matrix{Summary: summarize(len(nodes), all), Nodes: append([]string{}, shown...), Links: reported.between(shown)}
	if len(wanted) == 0 && len(shown) < len(nodes) {
		matrix.Summary += fmt.Sprintf("; the %d nodes with the worst links are shown", len(shown))
	}
	for i, l := range matrix.Links {
		matrix.Links[i].Text = l.cell()
	}
	return matrix
}

func (r reports) between(nodes []string) []Link {
	links := []Link{}
	for _, from := range nodes {
		for _, to := range nodes {
			if from != to {
				links = append(links, r.link(from, to))
			}
		}
	}
	return links
}

// link takes the loss from both connections between the nodes, since each carries packets in both directions.
func (r reports) link(from, to string) Link {
	own, reported := r[[2]string{from, to}]
	back := r[[2]string{to, from}].Back
	packets := clusterop.Packets{Sent: own.Out.Sent + back.Sent, Lost: own.Out.Lost + back.Lost}
	l := Link{From: from, To: to, State: OK, RoundTrip: own.RoundTrip, Loss: packets.Loss()}
	switch {
	case !reported:
		return Link{From: from, To: to, State: Unknown}
	case own.Broken():
		return Link{From: from, To: to, State: Cut, Error: own.Error}
	case own.Out.Lossy() || back.Lossy():
		l.State = Lossy
	}
	return l
}

// visibleLoss is the least loss that a cell shows.
const visibleLoss = 0.005

func (l Link) cell() string {
	switch {
	case l.State == Cut:
		return "cut"
	case l.State == Unknown:
		return "?"
	case l.RoundTrip == 0: // the connection is new
		return "ok"
	case l.Loss >= visibleLoss:
		return fmt.Sprintf("%s (%.0f%%)", milliseconds(l.RoundTrip), max(100*l.Loss, 1))
	}
	return milliseconds(l.RoundTrip)
}

func milliseconds(micros int64) string {
	if micros < 10_000 {
		return fmt.Sprintf("%.1f", float64(micros)/1000)
	}
	return fmt.Sprint(micros / 1000)
}

// worstNodes keeps the order of the nodes.
func worstNodes(nodes []string, links []Link, most int) []string {
	type score struct{ cut, lossy, roundTrips int64 }
	scores := map[string]score{}
	for _, l := range links {
		for _, node := range []string{l.From, l.To} {
			s := scores[node]
			s.roundTrips += l.RoundTrip
			switch l.State {
			case Cut:
				s.cut++
			case Lossy:
				s.lossy++
			}
			scores[node] = s
		}
	}
	worst := slices.SortedStableFunc(slices.Values(nodes), func(a, b string) int {
		x, y := scores[a], scores[b]
		return cmp.Or(cmp.Compare(y.cut, x.cut), cmp.Compare(y.lossy, x.lossy), cmp.Compare(y.roundTrips, x.roundTrips))
	})
	worst = worst[:min(len(worst), most)]
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !slices.Contains(worst, node) })
}

func summarize(nodes int, links []Link) string {
	if nodes < 2 {
		return "a single node has no links"
	}
	states := map[string]int{}
	var roundTrips []int64
	for _, l := range links {
		states[l.State]++
		if l.RoundTrip > 0 {
			roundTrips = append(roundTrips, l.RoundTrip)
		}
	}
	text := fmt.Sprintf("%d links between %d nodes: %d cut, %d lossy", len(links), nodes, states[Cut], states[Lossy])
	if states[Unknown] > 0 {
		text += fmt.Sprintf(", %d unknown", states[Unknown])
	}
	if len(roundTrips) > 0 {
		slices.Sort(roundTrips)
		text += fmt.Sprintf("; the median round trip is %s ms, and the longest %s ms", milliseconds(roundTrips[len(roundTrips)/2]), milliseconds(slices.Max(roundTrips)))
	}
	return text
}
