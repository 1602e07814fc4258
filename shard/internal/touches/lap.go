package touches

import (
	"time"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
)

const (
	// A leader has a budget of two touches for each record, or of leastBudget. It earns that again in refillTime, but at most one touch
	// per leastInterval.
	leastBudget   = 128 << 10
	refillTime    = 10 * time.Minute
	leastInterval = 400 * time.Microsecond
	// fewReadsDelay is how long a leader waits with reads that fill no entry, and are of less than one in manyShare records.
	// Reads that wait together lose their order.
	fewReadsDelay        = 500 * time.Millisecond
	manyShare, leastMany = 8, 16
	// leastCost is for how many touches an entry counts at least.
	leastCost = maxKeys / 2
	// The least time between the starts of two laps, for each record. A leader's lap costs more: it looks at the young records each time.
	leaderPause, followerPause = time.Microsecond, 20 * time.Nanosecond
)

// Lap passes over the reads of a replica as time goes by. Only one goroutine may use it at a time.
type Lap struct {
	FSM *raftfsm.FSM

	running    bool
	position   uint32
	begun      time.Time
	firstReads uint64    // at that time
	touched    bool      // by the last lap, which has made young records old
	spent      time.Time // up to which the budget is used
}

// FinalLap returns a lap that starts at once, with a full budget.
func FinalLap(fsm *raftfsm.FSM) *Lap { return &Lap{FSM: fsm, running: true} }

// Running reports whether the lap has positions left.
func (l *Lap) Running() bool { return l.running }

// Next returns the keys that a leader should log now, or that a follower should send. They fit into one entry.
func (l *Lap) Next(now time.Time, leads bool) [][]byte {
	progress, filling := l.FSM.Order().ReadProgress()
	budget := max(2*time.Duration(progress.Positions), leastBudget)
	touchInterval := max(refillTime/budget, leastInterval)
	if leads && (!filling || l.spent.Sub(now) > budget*touchInterval) {
		return nil
	}
	if !l.running && l.isDue(progress, now, leads) {
		*l = Lap{FSM: l.FSM, running: true, begun: now, firstReads: progress.FirstReads, spent: l.spent}
	}
	list := List{MaxParts: 1}
	for full := false; l.running && !full; {
		end := l.position + stride
		l.position = l.FSM.Order().CollectReads(l.position, end, leads, list.Add)
		full = l.position < end
		l.running = l.position < progress.Positions
	}
	if len(list.Parts) == 0 {
		return nil
	}
	if leads {
		l.touched = true
		l.spent = now.Add(max(l.spent.Sub(now), 0) + time.Duration(max(len(list.Parts[0]), leastCost))*touchInterval)
	}
	return list.Parts[0]
}

func (l *Lap) isDue(progress lru.ReadProgress, now time.Time, leads bool) bool {
	reads := progress.FirstReads - l.firstReads
	pause := time.Duration(progress.Positions) * followerPause
	if leads {
		pause = time.Duration(progress.Positions) * leaderPause
	}
	many := min(max(uint64(progress.Positions)/manyShare, leastMany), maxKeys)
	if leads && reads < many {
		pause = max(pause, fewReadsDelay)
	}
	return (reads > 0 || l.touched) && now.Sub(l.begun) >= pause
}
