package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"
)

// Loopback hides what round trips between nodes cost. With a delay, nodes reach each other through a relay. Clients connect directly.

// roundTrip returns the time to add between the scenario's nodes, given the flag -delay.
func (s scenario) roundTrip(chosen time.Duration) time.Duration {
	if s.row == rowDistance {
		return cmp.Or(chosen, time.Millisecond)
	}
	return chosen
}

// takesDelay reports whether all traffic between the scenario's nodes can pass the relay. Rows with faults cannot: the relay accepts
// connections for a dead node, and does not know of new ones.
func (s scenario) takesDelay() bool {
	return s.system != etcd && s.system != nats && !slices.Contains([]string{rowFailover, rowRestart, rowSilence, rowElastic, rowScale, rowLarge}, s.row)
}

// delayed returns the addresses at which other nodes reach the targets.
func (l *lab) delayed(targets ...string) ([]string, error) {
	if l.roundTrip == 0 {
		return targets, nil
	}
	entrances, stop, err := startRelay(targets, l.roundTrip/2)
	if err != nil {
		return nil, err
	}
	l.undo = append(l.undo, func() { fmt.Fprintln(os.Stderr, stop()) })
	return entrances, nil
}

// relayReport tells how far a measurement can trust its relay.
type relayReport struct {
	packets int
	held    time.Duration // all packets together
	cpu     time.Duration
}

func (r relayReport) String() string {
	packets := time.Duration(max(1, r.packets))
	return fmt.Sprintf("the relay added %v per round trip on average, and used %v of CPU for %d packets",
		(2 * r.held / packets).Round(time.Microsecond), r.cpu.Round(time.Millisecond), r.packets)
}
