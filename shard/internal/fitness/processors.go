package fitness

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// This file finds out whether a node should spread the groups that it leads. The groups of a copyset share a leader, because that takes the
// least processor time in all. But one node then reaches its limit before the others.
//
//  1. The node is short of processors if its load has been high for loadSamples checks.
//  2. It spreads its groups if their other nodes have clearly less load. Nodes on one machine never have.
//  3. It takes them back once its load has been so low for a while that it could do the work of all (finding.go).
//
// See spread.go for where the groups go.

const (
	loadSamples = 5
	// shortLoad is the share of its processors from which a node is short of them.
	shortLoad = 0.85
	// Below spareLoad, a node has processors to spare.
	spareLoad = 0.5
	// leastRelief is how much less load the other nodes must have.
	leastRelief = 0.15
	// lacksProcessors is the fault of the watch's finding. It lowers no rank.
	lacksProcessors clusterop.Fault = "processors"
)

// ProcessorConfig has what the comparison of processors needs.
type ProcessorConfig struct {
	// Load returns the share of the node's processors that was taken since the last call. nil: the node never spreads its groups.
	Load func() float64
	// Statuses asks other nodes.
	Statuses func(ctx context.Context, nodes []string) []clusterop.NodeStatus
}

// processorWatch judges the load of a node. One goroutine calls check, and any may call the other methods.
type processorWatch struct {
	ProcessorConfig
	ranking  func() Ranking
	isMaster func() bool // it then leads all groups that it holds, whatever its load
	finding  finding
	percent  atomic.Int32 // the mean of samples
	spare    atomic.Bool  // by the last sample

	samples []float64 // the oldest first; check owns them
}

func (w *processorWatch) spreads() bool { return w.finding.current().Fault != "" }

// check is called about once a second.
func (w *processorWatch) check(ctx context.Context) {
	if w.Load == nil {
		return
	}
	w.samples = append(w.samples[max(len(w.samples)-loadSamples+1, 0):], w.Load())
	w.spare.Store(w.samples[len(w.samples)-1] < spareLoad)
	load := mean(w.samples)
	w.percent.Store(int32(100 * load))
	switch {
	case w.spreads() && load*float64(w.ranking().cluster.WantedCopies()) < shortLoad:
		w.finding.relieve()
	case w.spreads():
		w.finding.prolong()
	case len(w.samples) == loadSamples && slices.Min(w.samples) >= shortLoad:
		w.compare(ctx, load)
	}
}

func (w *processorWatch) compare(ctx context.Context, own float64) {
	successors := w.ranking().spreadTargets()
	if len(successors) == 0 || w.isMaster() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	var loads []float64
	for _, status := range w.Statuses(ctx, successors) {
		if status.ProcessorLoad != nil {
			loads = append(loads, float64(*status.ProcessorLoad)/100)
		}
	}
	if len(loads) > 0 && mean(loads) <= own-leastRelief {
		w.finding.raise(lacksProcessors, fmt.Sprintf("%.0f%% of its processors are in use, and %.0f%% at the other nodes", 100*own, 100*mean(loads)))
	}
}

func mean(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}
