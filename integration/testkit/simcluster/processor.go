package simcluster

import (
	"sync/atomic"
	"time"
)

// Processor does one piece of work at a time. Otherwise, work takes no time in a simulation.
type Processor struct {
	turn chan struct{}
	used atomic.Int64 // ns
}

// AddProcessors gives each node one. A write to a log takes perEntry of it, and then up to sync of the disk. The test adds other work.
func (c *Cluster) AddProcessors(perEntry, sync time.Duration) map[string]*Processor {
	processors := map[string]*Processor{}
	for id, node := range c.Nodes {
		p := &Processor{turn: make(chan struct{}, 1)}
		processors[id] = p
		disk := SlowDisk(1, sync)
		node.Fault.Store(new(func(what string) error {
			p.Work(perEntry)
			return disk(what)
		}))
	}
	return processors
}

// Work waits for its turn, and then for d.
func (p *Processor) Work(d time.Duration) {
	p.turn <- struct{}{}
	time.Sleep(d)
	p.used.Add(int64(d))
	<-p.turn
}

// Meter returns a function that tells the share of the time in use since its last call.
func (p *Processor) Meter() func() float64 {
	last, used := time.Now(), p.used.Load()
	return func() float64 {
		load := float64(p.used.Load()-used) / float64(time.Since(last)+1)
		last = time.Now()
		used = p.used.Load()
		return load
	}
}
