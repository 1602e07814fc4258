package storage

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestDiskIsSlowAfterFiveSecondsOfSlowWrites, and well after a minute without.
func TestDiskIsSlowAfterFiveSecondsOfSlowWrites(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		write func(i int) time.Duration // how long a write takes
		slow  bool                      // after 20 s
	}{
		"fast writes":          {func(int) time.Duration { return 400 * time.Millisecond }, false},
		"slow writes":          {func(int) time.Duration { return 600 * time.Millisecond }, true},
		"writes that hang":     {func(int) time.Duration { return 9 * time.Second }, true},
		"one slow write":       {func(i int) time.Duration { return time.Duration(max(4000-4000*i, 10)) * time.Millisecond }, false},
		"slow ones among fast": {func(i int) time.Duration { return time.Duration(100+i%2*900) * time.Millisecond }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				writes, pause := 0, func(int) time.Duration { return 0 }
				m, err := NewMemory(Config{Node: "n1"}, func(string) error {
					time.Sleep(pause(writes))
					writes++
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
				r, err := m.OpenReplica(1, 1)
				if err != nil {
					t.Fatal(err)
				}
				writeFor := func(d time.Duration) {
					for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Millisecond) {
						if err := r.Stable.SetUint64([]byte("k"), 1); err != nil {
							t.Fatal(err)
						}
					}
				}
				pause = test.write
				if writeFor(4 * time.Second); m.Slow() && writes > 1 {
					t.Error("slow after 4 s")
				}
				if writeFor(16 * time.Second); m.Slow() != test.slow {
					t.Errorf("slow is %v after 20 s", m.Slow())
				}
				pause = func(int) time.Duration { return time.Millisecond }
				if writeFor(50 * time.Second); m.Slow() != test.slow {
					t.Errorf("slow is %v 50 s later", m.Slow())
				}
				if writeFor(12 * time.Second); m.Slow() {
					t.Error("still slow after a minute of fast writes")
				}
				if err := m.Close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// TestPausesMakeNoDiskSlow: a process that was stopped finds a write that took long, and one beat.
func TestPausesMakeNoDiskSlow(t *testing.T) {
	t.Parallel()
	var s slowness
	for range 20 {
		s.ended(time.Hour)
		s.tick(time.Second, time.Now())
		s.ended(time.Millisecond)
		s.tick(time.Second, time.Now())
	}
	if !s.until.IsZero() {
		t.Error("pauses were taken for a slow disk")
	}
}
