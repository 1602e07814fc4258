// Package usage counts calls and how long they take. Any goroutine may count, at the cost of a few atomic additions.
package usage

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/striped"
)

// Counts are the calls of one operation since the start.
type Counts struct {
	Calls    striped.Counter
	Rejected atomic.Int64 // not carried out; they are not in Calls
	Failed   atomic.Int64 // the part of Calls that had an error

	// InScripts are further calls, which were no requests of their own. FailedInScripts is a part of them.
	InScripts, FailedInScripts atomic.Int64

	shared atomic.Int64 // the part of nanos that belongs to other calls
	nanos  atomic.Int64
	times  [classes]atomic.Int64 // measured calls by duration, see classOf

	atReset atomic.Pointer[Counts] // nil before the first Reset
}

// Measured says how many bursts of calls there are for each that is measured. It counts as so many. A
// clock would cost more than the fastest calls.
const Measured = 16

// Add counts a call that took so long.
func (c *Counts) Add(took time.Duration) {
	c.Calls.Add(1)
	c.nanos.Add(took.Nanoseconds())
	c.times[classOf(took)].Add(1)
}

// AddShared is Add for a call that has waited together with others. Only its share of that time counts in [Counts.Share].
func (c *Counts) AddShared(took, share time.Duration) {
	c.Add(took)
	if share != took {
		c.shared.Add((took - share).Nanoseconds())
	}
}

// AddBurst counts n calls that were carried out together, and began at begun. It is zero if the burst was not measured.
func (c *Counts) AddBurst(n int, begun time.Time) {
	if n == 0 {
		return
	}
	c.Calls.Add(int64(n))
	if begun.IsZero() {
		return
	}
	took := time.Since(begun)
	c.nanos.Add(took.Nanoseconds() * Measured)
	c.times[classOf(took/time.Duration(n))].Add(int64(n) * Measured)
}

// classes is the number of classes of durations, by their first three binary digits in µs.
// So a class is an eighth of its durations wide, at most a quarter.
const classes = 4 * 40

func classOf(took time.Duration) int {
	n := uint64(max(took.Microseconds(), 0))
	if n < 4 {
		return int(n)
	}
	shift := bits.Len64(n) - 3
	return min(4*shift+int(n>>shift), classes-1)
}

// longest returns the longest duration of a class, in µs.
func longest(class int) uint64 {
	if class < 8 {
		return uint64(class)
	}
	shift := class/4 - 1
	return (uint64(class%4+4)+1)<<shift - 1
}

// Took returns the time of all measured calls together.
func (c *Counts) Took() time.Duration { return time.Duration(c.nanos.Load()) }

// Share is Took, but counts a time that calls have shared only once.
func (c *Counts) Share() time.Duration {
	shared := c.shared.Load() // first, since it grows last
	return time.Duration(max(c.nanos.Load()-shared, 0))
}

// Timed returns how many calls were measured.
func (c *Counts) Timed() (n int64) {
	for i := range c.times {
		n += c.times[i].Load()
	}
	return n
}

// Percentile returns the duration that so many of a hundred calls did not exceed, in µs.
func (c *Counts) Percentile(hundredths float64) uint64 {
	total, below := c.Timed(), int64(0)
	for i := range c.times {
		if below += c.times[i].Load(); float64(below) >= float64(total)*hundredths/100 {
			return longest(i)
		}
	}
	return longest(classes - 1)
}

// Powers returns how many measured calls took at most 1, 2, 4, 8 … µs, but more than half of that.
func (c *Counts) Powers() (calls [64]int64) {
	for i := range c.times {
		if n := c.times[i].Load(); n > 0 {
			calls[powerOf(i)] += n
		}
	}
	return calls
}

func powerOf(class int) int { return bits.Len64(max(longest(class), 1) - 1) }

// Reset lets SinceReset begin at 0. The counts themselves feed metrics, so they never fall.
func (c *Counts) Reset() {
	if c.Calls.Load()+c.Rejected.Load()+c.InScripts.Load() > 0 {
		c.atReset.Store(c.minus(new(Counts)))
	}
}

// SinceReset returns the counts since the last Reset, which the caller must not change.
func (c *Counts) SinceReset() *Counts {
	if earlier := c.atReset.Load(); earlier != nil {
		return c.minus(earlier)
	}
	return c
}

// CallsSinceReset is a cheaper way to the AllCalls of SinceReset.
func (c *Counts) CallsSinceReset() int64 {
	if earlier := c.atReset.Load(); earlier != nil {
		return c.AllCalls() - earlier.AllCalls()
	}
	return c.AllCalls()
}

// AllCalls returns Calls and InScripts together.
func (c *Counts) AllCalls() int64 { return c.Calls.Load() + c.InScripts.Load() }

func (c *Counts) minus(earlier *Counts) *Counts {
	since := new(Counts)
	since.Calls.Add(c.Calls.Load() - earlier.Calls.Load())
	since.Rejected.Store(c.Rejected.Load() - earlier.Rejected.Load())
	since.Failed.Store(c.Failed.Load() - earlier.Failed.Load())
	since.InScripts.Store(c.InScripts.Load() - earlier.InScripts.Load())
	since.FailedInScripts.Store(c.FailedInScripts.Load() - earlier.FailedInScripts.Load())
	since.shared.Store(c.shared.Load() - earlier.shared.Load())
	since.nanos.Store(c.nanos.Load() - earlier.nanos.Load())
	for i := range c.times {
		since.times[i].Store(c.times[i].Load() - earlier.times[i].Load())
	}
	return since
}
