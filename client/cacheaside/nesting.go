package cacheaside

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
)

// A source may read any cache, so it can wait for a load that waits for it. That needs no cycle of rows: a batch has unrelated keys.
//
// Each running source has a frame, which knows the calls that it waits for. If one of them leads back to the frame, the source loads that
// key itself, without a lease. If the rows really need each other, it then keeps meeting its own keys, and fails.
//
// A frame cannot see other processes. While it waits for one, its leases are short (sourcerun.go). A source that finds a short lease does not
// wait for it (watch.go).

// maxNesting ends a recursion whose keys never repeat.
const maxNesting = 10_000

// frame is a running source. The context of that source has it. The methods take nil for a caller that is no source.
type frame struct {
	flight   *flight
	outer    *frame // the source that has caused this load, or nil
	keys     []string
	depth    int
	hasEnded atomic.Bool

	mu    sync.Mutex
	waits map[*call]int // how many goroutines of the source wait for each
}

type frameKey struct{}

func frameOf(ctx context.Context) *frame {
	f, _ := ctx.Value(frameKey{}).(*frame)
	if f == nil || f.hasEnded.Load() {
		return nil
	}
	return f
}

func newFrame(of *flight, keys []string) *frame {
	f := &frame{flight: of, outer: of.request.frame, keys: keys, depth: 1}
	if f.outer != nil {
		f.depth += f.outer.depth
	}
	return f
}

// checkCycle returns an error if the caller is within two sources of l that load just these keys. One is no cycle yet: a batch
// loader may pass its only key on to the loader of single keys.
func (f *frame) checkCycle(l *Loads, missing []Missing) error {
	if f != nil && f.depth >= maxNesting {
		return op.Invalid("loader", "is within %d other loaders: their rows probably need each other", maxNesting)
	}
	repeats := 0
	for outer := f; outer != nil && !outer.hasEnded.Load(); outer = outer.outer {
		if outer.flight.loads == l && len(outer.keys) == len(missing) && containsAll(missing, outer.keys) {
			repeats++
		}
		if repeats == 2 {
			return op.Invalid("loader", "the rows %s and %s need each other", describe(outer.keys), describe(f.keys))
		}
	}
	return nil
}

// beginWait notes that the source waits for calls. It returns the positions of those that wait for the source. Two sources that close a
// cycle at the same time both note their waits before they look, so at least one of them finds it.
func (f *frame) beginWait(calls []*call) (deadlocked []int) {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	if f.waits == nil {
		f.waits = map[*call]int{}
	}
	for _, c := range calls {
		f.waits[c]++
		c.flight.isNested.Store(true)
	}
	f.mu.Unlock()
	f.flight.changed.Send()
	if f.flight.isExempt.Load() {
		anyAwaited(calls, exempt)
	}
	leadsBack := map[*frame]bool{nil: false}
	for n, c := range calls {
		source := c.source.Load()
		_, known := leadsBack[source]
		if !known {
			leadsBack[source] = anyAwaited(calls[n:n+1], func(c *call) bool { return c.source.Load() == f })
		}
		if leadsBack[source] {
			deadlocked = append(deadlocked, n)
		}
	}
	return deadlocked
}

func exempt(c *call) bool {
	was := c.flight.isExempt.Swap(true)
	if !was {
		c.flight.changed.Send()
	}
	return false
}

func (f *frame) endWait(calls []*call) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range calls {
		f.waits[c]--
		if f.waits[c] == 0 {
			delete(f.waits, c)
		}
	}
}

func (f *frame) awaited() []*call {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.waits))
}

// anyAwaited reports whether a call matches that has not ended. It visits calls, the calls that their sources wait for, and so on.
func anyAwaited(calls []*call, matches func(*call) bool) bool {
	visited := map[*frame]bool{nil: true}
	for queue := slices.Clone(calls); len(queue) > 0; queue = queue[1:] {
		c := queue[0]
		if c.hasEnded() {
			continue
		}
		if matches(c) {
			return true
		}
		source := c.source.Load()
		if !visited[source] {
			visited[source] = true
			queue = append(queue, source.awaited()...)
		}
	}
	return false
}
