package fitness

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestAFaultIsNamedByItsCause(t *testing.T) {
	t.Parallel()
	const traffic = 100_000
	for name, test := range map[string]struct {
		link       clusterop.Link
		throughput int64
		want       clusterop.Fault
	}{
		"packets are lost":            {clusterop.Link{RoundTrip: 500, Floor: 400, Out: clusterop.Packets{Sent: 200, Lost: 10}}, traffic / 2, clusterop.PacketLoss},
		"it was always far away":      {clusterop.Link{RoundTrip: 70_000, Floor: 69_000}, traffic / 2, clusterop.Distance},
		"it has a queue":              {clusterop.Link{RoundTrip: 100_000, Floor: 400}, traffic / 2, clusterop.NarrowLink},
		"it is slow, and wide":        {clusterop.Link{RoundTrip: 100_000, Floor: 400}, 20 * traffic, clusterop.Delay},
		"it is too slow for the test": {clusterop.Link{RoundTrip: 800_000, Floor: 400}, traffic / 2, clusterop.Delay},
	} {
		got := Measurement{Link: test.link, Throughput: test.throughput}.fault(traffic)
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
