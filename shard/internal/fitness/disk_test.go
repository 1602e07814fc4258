package fitness

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const ms = time.Millisecond

// testDisk describes a node with one writer. Its functions get the time since the start.
type testDisk struct {
	sync       func(at time.Duration) time.Duration
	queueing   time.Duration // that writes take longer than probes
	pause      time.Duration // between two writes
	neighbours []time.Duration
	snapshot   bool
	cpuWait    time.Duration
}

func slowUntil(end, took time.Duration) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		if at < end {
			return took
		}
		return ms
	}
}

func always(took time.Duration) func(time.Duration) time.Duration { return slowUntil(time.Hour, took) }

// watch returns the times at which the fault came or went within three minutes, and the number of probes.
func (d testDisk) watch(t *testing.T) (changes []time.Duration, probes int) {
	start := time.Now()
	var writes, total atomic.Int64
	w := &diskWatch{DiskConfig: DiskConfig{
		Writes: func() (int64, time.Duration) { return writes.Load(), time.Duration(total.Load()) },
		Probe: func() error {
			probes++
			time.Sleep(d.sync(time.Since(start)))
			return nil
		},
		Stalling:     func() bool { return false },
		Snapshotting: func() bool { return d.snapshot },
		Neighbours: func(context.Context) (statuses []clusterop.NodeStatus) {
			for _, took := range d.neighbours {
				statuses = append(statuses, clusterop.NodeStatus{DiskWrite: took.Microseconds()})
			}
			return statuses
		},
	}}
	yields := func() bool { return w.fitness().Fault != "" }
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for ctx.Err() == nil {
			took := d.sync(time.Since(start)) + d.queueing
			time.Sleep(took + time.Nanosecond) // never at the instant of a sample
			total.Add(int64(took))
			writes.Add(1)
			tasks.Pause(ctx, d.pause+20*ms)
		}
	})
	for tasks.Pause(ctx, samplePeriod) {
		before := yields()
		w.check(ctx, d.cpuWait)
		if yields() != before {
			changes = append(changes, time.Since(start))
		}
	}
	return changes, probes
}

func TestADiskLagsOnlyIfItStaysFarSlowerThanAMajority(t *testing.T) {
	t.Parallel()
	fast := []time.Duration{ms, 2 * ms}
	every := func(period time.Duration, sync func(time.Duration) time.Duration) func(time.Duration) time.Duration {
		return func(at time.Duration) time.Duration { return sync(at % period) }
	}
	for name, test := range map[string]struct {
		disk testDisk
		lags bool // within 4 s, and for good
	}{
		"200 ms":                    {testDisk{sync: always(200 * ms), neighbours: fast}, true},
		"50 ms":                     {testDisk{sync: always(50 * ms), neighbours: fast}, true},
		"a single write":            {testDisk{sync: always(200 * ms), neighbours: fast, pause: time.Hour}, true},
		"slow again and again":      {testDisk{sync: every(40*time.Second, slowUntil(5*time.Second, 200*ms)), neighbours: fast}, true},
		"200 ms during a snapshot":  {testDisk{sync: always(200 * ms), neighbours: fast, snapshot: true}, true},
		"100 ms during a snapshot":  {testDisk{sync: always(100 * ms), neighbours: fast, snapshot: true}, false},
		"one long hiccup":           {testDisk{sync: slowUntil(ms, 4*time.Second), neighbours: fast}, false},
		"many short hiccups":        {testDisk{sync: every(5*time.Second, slowUntil(time.Second, 200*ms)), neighbours: fast}, false},
		"all are slow":              {testDisk{sync: always(200 * ms), neighbours: []time.Duration{100 * ms, 150 * ms}}, false},
		"only a minority is fast":   {testDisk{sync: always(200 * ms), neighbours: []time.Duration{ms, 150 * ms}}, false},
		"the others do not tell":    {testDisk{sync: always(200 * ms), neighbours: []time.Duration{0, 0}}, false},
		"the process lacks CPU":     {testDisk{sync: always(200 * ms), neighbours: fast, cpuWait: 100 * ms}, false},
		"large writes, a fast disk": {testDisk{sync: always(ms), neighbours: fast, queueing: 200 * ms}, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				changes, _ := test.disk.watch(t)
				lags := len(changes) == 1 && changes[0] < 4*time.Second
				if lags != test.lags || !lags && len(changes) > 0 {
					t.Errorf("the verdict changes at %v, want lagging %v", changes, test.lags)
				}
			})
		})
	}
}

func TestAnIdleDiskRecoversAfterAMinute(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		changes, _ := testDisk{sync: slowUntil(90*time.Second, 200*ms), neighbours: []time.Duration{ms, ms}, pause: time.Hour}.watch(t)
		if len(changes) != 2 || changes[1].Round(10*time.Second) != 90*time.Second+firstHold {
			t.Errorf("the verdict changes at %v, want at the start and a minute after the 90 s", changes)
		}
	})
}

func TestAFastDiskIsNotProbed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		_, probes := testDisk{sync: always(10 * ms), pause: time.Second}.watch(t)
		if probes != 0 {
			t.Errorf("%d probes, want none", probes)
		}
	})
}
