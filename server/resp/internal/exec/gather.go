package exec

import "time"

// A two-phase commit costs nearly as much for one pipeline as for twenty. The clients of a large batch usually return at once, so the next
// batch waits a moment for them. Otherwise the first one would get a commit of its own, and all others would wait behind that.

const (
	// gatherLeast is how many jobs a batch must have had. Fewer clients wait for nobody.
	gatherLeast = 8
	// The wait ends after one gatherShare of the last batch's time, and after maxGather.
	gatherShare = 4
	maxGather   = 3 * time.Millisecond
)

// gathering is what the next batch of a queue waits for. The executor's lock guards it.
type gathering struct {
	goal    int // waiting jobs
	until   time.Time
	reached chan struct{} // nil unless the next batch should wait
}

// expect is called after a batch, with the numbers of its jobs and of those that wait.
func (g *gathering) expect(committed, waiting int, took time.Duration) {
	*g = gathering{}
	if committed < gatherLeast {
		return
	}
	g.goal = waiting + committed*3/4
	g.until = time.Now().Add(min(took/gatherShare, maxGather))
	g.reached = make(chan struct{})
}

func (g *gathering) noteWaiting(jobs int) {
	if g.reached != nil && jobs >= g.goal {
		close(g.reached)
		g.reached = nil
	}
}

// await is called on a copy, without the lock.
func (g gathering) await() {
	if g.reached == nil {
		return
	}
	select {
	case <-g.reached:
	case <-time.After(time.Until(g.until)):
	}
}
