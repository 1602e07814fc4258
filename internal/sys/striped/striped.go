// Package striped has a counter for the paths of requests. Each processor adds to a cache line of its own.
//
// Invariant: a sum has each addition that has returned.
package striped

import (
	"sync/atomic"

	"github.com/puzpuzpuz/xsync/v4"
)

// Counter is an xsync.Counter that gets its memory with the first Add. The zero value works, and any goroutine may use it.
type Counter struct{ stripes atomic.Pointer[xsync.Counter] }

// Add adds n.
func (c *Counter) Add(n int64) {
	if n == 0 {
		return
	}
	if c.stripes.Load() == nil {
		c.stripes.CompareAndSwap(nil, xsync.NewCounter())
	}
	c.stripes.Load().Add(n)
}

// Load returns the sum. It has each Add that has returned.
func (c *Counter) Load() int64 {
	stripes := c.stripes.Load()
	if stripes == nil {
		return 0
	}
	return stripes.Value()
}

// Reset sets the counter to 0.
func (c *Counter) Reset() {
	stripes := c.stripes.Load()
	if stripes != nil {
		stripes.Reset()
	}
}
