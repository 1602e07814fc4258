package stats

import (
	"github.com/puzpuzpuz/xsync/v4"

	"github.com/ringraft/ringraft/internal/sys/striped"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// Monitors take each port of a range for a server, and add up their figures. So such a port has its own counters, which also feed those
// of the node.

// Total is a counter that may be a part of a node's. The zero value works.
type Total struct {
	striped.Counter
	node *Total
}

// Add also adds to the node's counter.
func (t *Total) Add(n int64) {
	t.Counter.Add(n)
	if t.node != nil {
		t.node.Counter.Add(n)
	}
}

// NewPort returns the counters of one port of the node that has c.
func (c *Counters) NewPort() *Counters {
	port := &Counters{node: c, commands: xsync.NewMap[*usage.Counts, *usage.Counts]()}
	port.Input.node = &c.Input
	port.Output.node = &c.Output
	port.Rejected.node = &c.Rejected
	port.EvictedClients.node = &c.EvictedClients
	port.Accepted.node = &c.Accepted
	return port
}

// Of takes the node's counts of a command, and returns the part that belongs to c. That is nil if the port has never had the command.
func (c *Counters) Of(command *usage.Counts) *usage.Counts {
	if c.node == nil {
		return command
	}
	own, _ := c.commands.Load(command)
	return own
}

// ownCounts is Of for a port that is about to count.
func (c *Counters) ownCounts(command *usage.Counts) *usage.Counts {
	if command == nil {
		return nil
	}
	own, _ := c.commands.LoadOrCompute(command, func() (*usage.Counts, bool) { return new(usage.Counts), false })
	return own
}
