package node

import (
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestSignalsBecomeOrdersToStop(t *testing.T) {
	t.Parallel()
	type outcome struct{ inTurn, now, released bool }
	for name, tc := range map[string]struct {
		signals  int
		orphaned bool
		after    time.Duration
		want     outcome
	}{
		"no signal":            {0, false, time.Hour, outcome{}},
		"during the delay":     {1, false, 4 * time.Second, outcome{}},
		"after the delay":      {1, false, 6 * time.Second, outcome{inTurn: true}},
		"a second signal":      {2, false, 0, outcome{now: true, released: true}},
		"Ctrl-C, and dev ends": {1, true, 0, outcome{now: true}},
	} {
		bubble.Test(t, func(t *testing.T) {
			var got outcome
			told, orphaned, signals := make(chan struct{}), make(chan struct{}), make(chan os.Signal)
			o := newStopOrders(slog.New(slog.DiscardHandler), func() { got.released = true })
			o.watching.Go(func() { o.watch(told, orphaned, signals, 5*time.Second) })
			defer o.close()
			time.Sleep(time.Minute)
			if tc.signals > 0 {
				close(told)
			}
			for range tc.signals {
				signals <- os.Interrupt
			}
			if tc.orphaned {
				close(orphaned)
			}
			time.Sleep(tc.after)
			synctest.Wait()
			got.inTurn = isClosed(o.inTurn)
			got.now = isClosed(o.now)
			if got != tc.want {
				t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
			}
		})
	}
}

func TestSystemdAllowsForEachStepOfAStop(t *testing.T) {
	t.Parallel()
	for wait, want := range map[string]string{"10s": "45000000", "1h": "3635000000", "0": "35000000"} {
		cfg, err := parseServer(t, map[string]string{"RINGRAFT_STOP_WAIT": wait})
		got := stopTimeExtension(cfg, 5*time.Second)
		if err != nil || got != "EXTEND_TIMEOUT_USEC="+want {
			t.Errorf("--stop-wait %s: got %q, %v; want %s microseconds", wait, got, err, want)
		}
	}
}
