package consensus

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
)

// runFor ticks like a process that is not paused, and awaits the node "p".
func runFor(p *patience, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(p.beat)
		p.tick()
		p.await("p")
	}
}

func TestRepeatedFalseAlarmsRaiseThePatienceForAWhile(t *testing.T) {
	const stall = 750 * time.Millisecond
	silence := func(d time.Duration) func(*patience) { return func(p *patience) { runFor(p, d) } }
	pause := func(p *patience) {
		time.Sleep(stall)
		p.tick()
		p.await("p")
	}
	restart := func(p *patience) {
		p.forget("p")
		runFor(p, stall)
	}
	for name, tc := range map[string]struct {
		fault func(*patience)
		times int
		want  time.Duration
	}{
		"one silence":           {silence(stall), 1, testHeartbeat},
		"two silences":          {silence(stall), 2, 3 * stall},
		"long silences":         {silence(2 * time.Second), 2, maxLearnedPatience},
		"single late beats":     {silence(300 * time.Millisecond), 5, testHeartbeat},
		"outages":               {silence(3 * time.Second), 5, testHeartbeat},
		"restarts":              {restart, 5, testHeartbeat},
		"one pause of all":      {pause, 1, testHeartbeat},
		"several pauses of all": {pause, 2, 3 * stall},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newPatience(testHeartbeat, 0)
				p.tick()
				for range tc.times {
					p.heard("p")
					tc.fault(p)
					p.heard("p")
					runFor(p, p.beat)
				}
				if got := p.limit(); got != tc.want {
					t.Errorf("the patience is %v, want %v", got, tc.want)
				}
				runFor(p, alarmMemory)
				if got := p.limit(); got != testHeartbeat {
					t.Errorf("later, the patience is %v, want %v", got, testHeartbeat)
				}
			})
		})
	}
}

func TestPausesAreNoSilenceButDoNotHideIt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newPatience(testHeartbeat, 0)
		p.tick()
		heard := time.Now()
		for i := range 10 {
			time.Sleep(time.Hour)
			before, paused := p.since(heard)
			p.tick()
			after, _ := p.since(heard)
			if want := time.Duration(i+1) * p.beat / 2; before != want || after != want || !paused {
				t.Fatalf("pause %d (%v): %v of silence before the tick, and %v after it, want %v", i, paused, before, after, want)
			}
		}
	})
}

func TestAPauseBeforeTheFirstBeatIsNoSilence(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := NewHost(HostConfig{Heartbeat: testHeartbeat, Store: new(storage.Memory)})
		h.stop() // so it never ticks, like a process that stands still
		h.Start(nil)
		heard := time.Now()
		time.Sleep(time.Hour)
		silence, paused := h.patience.since(heard)
		if want := h.patience.beat / 2; silence != want || !paused {
			t.Errorf("the silence is %v (paused: %v), want %v", silence, paused, want)
		}
	})
}
