package consensus

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// A node takes another one for failed after it has heard nothing for a time, its patience. Two rules keep slow nodes from counting as
// failed. See docs/decisions/0100-slow-machines.md.
//
//   - Time in which this process did not run is no silence. The other node may have stood still too, or its messages wait in a socket.
//   - A false alarm is a silence or an own pause that nearly reached the heartbeat timeout, or passed it, and then ended. Repeated ones
//     raise the patience for a while.

const (
	// maxLearnedPatience bounds what false alarms can add. A longer silence is a real outage. With more, a failover would outlast
	// the renewal of a lock whose lease is 5 s.
	maxLearnedPatience = 2500 * time.Millisecond
	// alarmMemory is how long a false alarm counts.
	alarmMemory = 2 * time.Minute
	// alarmMargin is the patience as a multiple of the longest false alarm.
	alarmMargin = 3
	// maxIntervals bounds the remembered pauses and false alarms.
	maxIntervals = 256
)

type interval struct{ from, to time.Time }

func (i interval) length() time.Duration { return i.to.Sub(i.from) }

// appendInterval forgets the oldest interval if there are too many.
func appendInterval(list []interval, i interval) []interval {
	if len(list) == maxIntervals {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, i)
}

// patience decides whether a silence is too long. Any goroutine may use it.
type patience struct {
	least    time.Duration // as configured
	beat     time.Duration
	alarming time.Duration // the shortest false alarm: two heartbeats in a row are missing

	mu       sync.Mutex
	current  time.Duration
	ticked   time.Time          // zero before the first tick
	pauses   []interval         // of this process, the oldest first
	alarms   []interval         // the oldest first
	contacts map[string]contact // by node
}

// contact is the last Raft message from a node.
type contact struct {
	at      time.Time
	awaited bool // the next one is overdue
}

func newPatience(heartbeat, downAfter time.Duration) *patience {
	least := max(heartbeat, downAfter)
	beat := Beat(heartbeat)
	return &patience{least: least, current: least, beat: beat, alarming: beat * 5 / 2, contacts: map[string]contact{}}
}

// tick must be called at every beat. A late call shows a pause of the process.
func (p *patience) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if pause, paused := p.openPauseLocked(now); paused {
		p.pauses = appendInterval(p.pauses, pause)
		p.noteAlarmLocked(interval{p.ticked, now})
	}
	p.ticked = now
	p.alarms = slices.DeleteFunc(p.alarms, func(alarm interval) bool { return now.Sub(alarm.to) > alarmMemory })
	maps.DeleteFunc(p.contacts, func(_ string, last contact) bool { return now.Sub(last.at) > maxLearnedPatience })
	p.current = p.least
	if len(p.alarms) < 2 {
		return
	}
	for _, alarm := range p.alarms {
		p.current = max(p.current, min(alarmMargin*alarm.length(), maxLearnedPatience))
	}
}

// openPauseLocked returns the pause that the next tick will find. Other goroutines may run before that tick. Half a beat counts as running
// time, so that a process whose ticks are all late still notices failures.
func (p *patience) openPauseLocked(now time.Time) (_ interval, paused bool) {
	return interval{p.ticked.Add(p.beat / 2), now}, !p.ticked.IsZero() && now.Sub(p.ticked) > p.beat*3/2
}

// noteAlarmLocked counts one stall once, although it shows as an own pause, and as the silence of several nodes.
func (p *patience) noteAlarmLocked(alarm interval) {
	if alarm.length() < p.alarming || alarm.length() > maxLearnedPatience {
		return
	}
	last := len(p.alarms) - 1
	if last < 0 || !alarm.from.Before(p.alarms[last].to) {
		p.alarms = appendInterval(p.alarms, alarm)
	} else if alarm.length() > p.alarms[last].length() {
		p.alarms[last] = alarm
	}
}

// limit returns the present patience.
func (p *patience) limit() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

// since returns how long this process has run since a time, and whether it has also paused.
func (p *patience) since(then time.Time) (ran time.Duration, paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	var stood time.Duration
	if pause, open := p.openPauseLocked(now); open {
		stood = now.Sub(later(pause.from, then))
	}
	for _, pause := range slices.Backward(p.pauses) {
		if !pause.to.After(then) {
			break
		}
		stood += pause.to.Sub(later(pause.from, then))
	}
	return now.Sub(then) - stood, stood > 0
}

// await notes that a node should be sending messages. If it is not, its next one may end a false alarm.
func (p *patience) await(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, known := p.contacts[node]
	if known && time.Since(last.at) >= p.alarming {
		p.contacts[node] = contact{at: last.at, awaited: true}
	}
}

// heard notes a Raft message from a node.
func (p *patience) heard(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if last := p.contacts[node]; last.awaited {
		p.noteAlarmLocked(interval{last.at, now})
	}
	p.contacts[node] = contact{at: now}
}

// forget is for a node whose process has ended. Its silence is no false alarm, even if it restarts soon.
func (p *patience) forget(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.contacts, node)
}
