// Package stats has the counters, rates and peaks in INFO that belong to no command. Any goroutine may use them.
package stats

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"github.com/ringraft/ringraft/internal/sys/striped"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// window is how many samples a rate covers.
const window = 4

// Counters are those of a node, or of one port of a range. Any goroutine may use them. The zero value works.
type Counters struct {
	Input, Output  Total // bytes from and to clients, without TLS
	Rejected       Total // connections for which there was no place
	EvictedClients Total // connections that were closed to free memory
	Accepted       Total // connections
	Errors         Errors
	Refusals       Refusals // Reset leaves them
	Removals       Removals // Reset leaves them
	// OrderedCommands have taken a two-phase commit, or a commit of their own, to keep the order of their pipeline. Reset leaves them.
	OrderedCommands atomic.Int64

	hits, misses striped.Counter // see Count

	// A port has the node's counters, and its own counts of each command, by those of the node.
	node     *Counters
	commands *xsync.Map[*usage.Counts, *usage.Counts]

	mu         sync.Mutex
	samples    []sample // the oldest first
	peakMemory int64
}

type sample struct {
	at                      time.Time
	commands, input, output int64
}

// Rates are per second. Input and Output are bytes.
type Rates struct{ Commands, Input, Output float64 }

// Sample notes the present totals. commands is the number of commands so far.
func (c *Counters) Sample(commands int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) == window {
		c.samples = c.samples[1:]
	}
	c.samples = append(c.samples, sample{time.Now(), commands, c.Input.Load(), c.Output.Load()})
}

// Rates returns the averages over the last samples.
func (c *Counters) Rates() Rates {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) < 2 {
		return Rates{}
	}
	first := c.samples[0]
	last := c.samples[len(c.samples)-1]
	rate := func(growth int64) float64 { return float64(max(growth, 0)) / last.at.Sub(first.at).Seconds() }
	return Rates{rate(last.commands - first.commands), rate(last.input - first.input), rate(last.output - first.output)}
}

// NoteMemory takes the bytes that are in use, and returns the highest value so far.
func (c *Counters) NoteMemory(used int64) (peak int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peakMemory = max(c.peakMemory, used)
	return c.peakMemory
}

// Reset is CONFIG RESETSTAT. The peak stays, as in Redis.
func (c *Counters) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.samples = nil
	c.Errors.reset()
	c.hits.Reset()
	c.misses.Reset()
	for _, total := range []*Total{&c.Input, &c.Output, &c.Rejected, &c.EvictedClients, &c.Accepted} {
		total.Reset()
	}
}

// CountInput returns a reader whose bytes count as Input.
func (c *Counters) CountInput(source io.Reader) io.Reader { return countingReader{source, &c.Input} }

type countingReader struct {
	source io.Reader
	total  *Total
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.total.Add(int64(n))
	return n, err
}
