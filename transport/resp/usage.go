package resp

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/usage"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Counts of commands for INFO. Pipelined GETs must cost little. So they are counted in bursts, and
// the clock is not read for each: see lookups.

// burst counts GETs that were answered together, so many of them with nothing. begun is zero if
// they were not measured.
func (c *conn) burst(n, missed int, begun time.Time) {
	cmd := c.lookups.cmd
	c.last.Store(cmd)
	c.server.hits.Add(int64(n - missed))
	c.server.misses.Add(int64(missed))
	cmd.Usage.AddBurst(n, begun)
}

// maxErrorKinds bounds the kinds of errors that are counted. Redis has the same limit.
const maxErrorKinds = 128

// errorCounts are errors by their first word.
type errorCounts struct {
	total atomic.Int64

	mu     sync.Mutex
	byKind map[string]int64
}

func (e *errorCounts) add(text string) {
	kind, _, _ := strings.Cut(text[:min(len(text), 64)], " ")
	e.total.Add(1)
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, known := e.byKind[kind]; known || len(e.byKind) < maxErrorKinds {
		e.byKind[kind]++
	}
}

func (e *errorCounts) list() (lines []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(e.byKind)) {
		lines = append(lines, fmt.Sprintf("errorstat_%s:count=%d", kind, e.byKind[kind]))
	}
	return lines
}

func (e *errorCounts) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.byKind)
	e.total.Store(0)
}

// finished counts a command that was carried out. failed is its error, nil for none.
// size is that of the command and its answer in bytes. log and apply are how long it was known to be in the log and in the state machine.
func (c *conn) finished(q command.Request, failed error, size int, log, apply time.Duration) {
	took := time.Since(c.server.started) - q.Begun // cheaper than two times of day
	q.Usage.Add(took)
	if failed != nil {
		q.Usage.Failed.Add(1)
		c.server.errors.add(failed.Error())
	}
	c.noteSlow(q, took, log, apply)
	if t := c.server.traffic.Load(); t != nil {
		t.note(effort{took - log, int64(size)}, q.KeyArgs()...)
	}
}

// sample counts one of many commands, for those who look for hot keys.
func (c *conn) sample(q command.Request) {
	s := &c.samples.Reads
	if q.Has(command.Write) {
		s = &c.samples.Writes
	}
	if !s.Passed(1) {
		return
	}
	if keys := q.KeyArgs(); len(keys) > 0 {
		s.Count(keys[rand.IntN(len(keys))], len(keys))
	}
}

// count counts the command that the place is for.
func (p *answer) count(res *op.Result) {
	var failed error
	switch {
	case res.Err != nil:
		failed = wire.ErrorOf(res.Err)
	case p.reads && res.Found:
		p.from.server.hits.Add(1)
	case p.reads:
		p.from.server.misses.Add(1)
	}
	stages := op.StagesOf(res)
	p.from.finished(p.query, failed, p.size+res.Payload(), time.Duration(stages.Log)*time.Microsecond, time.Duration(stages.Apply)*time.Microsecond)
	p.query = command.Request{} // the place may be kept, but not the arguments
}

// Usage ranges over the commands of clients. A command counts from its arrival to its answer.
func (s *Server) Usage(yield func(command string, counts *usage.Counts) bool) {
	for _, cmd := range s.sorted {
		if !yield(cmd.Name, cmd.Usage) {
			return
		}
	}
}

// Clients returns the number of open connections.
func (s *Server) Clients() int { return len(s.accept.Open()) }
