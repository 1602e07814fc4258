package server

import "github.com/ringraft/ringraft/internal/op/clusterop"

var (
	peerReachable = gauge("peer_reachable", "1 if the other node has answered recently.", "peer")
	peerRoundTrip = gauge("peer_round_trip_seconds", "Median round trip to the other node in the last seconds, while it is reachable.", "peer")
	peerLoss      = gauge("peer_loss_ratio", "Share of the packets to the other node that were lost in the last seconds, while it is reachable.", "peer")
	unfit         = gauge("unfit", "1 if other nodes are fitter to lead, by the fault of this one.", "kind")
	ownPriority   = gauge("priority", "The node's replica-priority.")

	networkMetrics = []metric{peerReachable, peerRoundTrip, peerLoss, unfit, ownPriority}
)

func (s scrape) link(l clusterop.Link) {
	s.tell(peerReachable, number(!l.Broken()), l.To)
	if l.RoundTrip > 0 {
		s.tell(peerRoundTrip, float64(l.RoundTrip)/1e6, l.To)
		s.tell(peerLoss, l.Out.Loss(), l.To)
	}
}

func (s scrape) fitness(f clusterop.Fitness) {
	for _, fault := range clusterop.Faults() {
		s.tell(unfit, number(f.Fault == fault), string(fault))
	}
	s.tell(ownPriority, float64(f.Priority()))
}
