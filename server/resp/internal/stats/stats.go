// Package stats has the counters, rates and peaks in INFO that belong to no command. Any goroutine may use them.
package stats

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/striped"
)

// window is how many samples a rate covers.
const window = 4

// Counters are those of a server. Any goroutine may use them. The zero value works.
type Counters struct {
	Input, Output  striped.Counter // bytes from and to clients, without TLS
	Rejected       atomic.Int64    // connections for which there was no place
	EvictedClients atomic.Int64    // connections that were closed to free memory
	Accepted       atomic.Int64    // connections
	Errors         Errors
	Refusals       Refusals // Reset leaves them
	Removals       Removals // Reset leaves them
	// OrderedCommands have taken a two-phase commit, or a commit of their own, to keep the order of their pipeline. Reset leaves them.
	OrderedCommands atomic.Int64

	hits, misses striped.Counter // see Count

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
	for _, counter := range []*striped.Counter{&c.Input, &c.Output, &c.hits, &c.misses} {
		counter.Reset()
	}
	for _, counter := range []*atomic.Int64{&c.Rejected, &c.EvictedClients, &c.Accepted} {
		counter.Store(0)
	}
}

// CountInput returns a reader whose bytes count as Input.
func (c *Counters) CountInput(source io.Reader) io.Reader { return countingReader{source, &c.Input} }

type countingReader struct {
	source io.Reader
	total  *striped.Counter
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.total.Add(int64(n))
	return n, err
}
