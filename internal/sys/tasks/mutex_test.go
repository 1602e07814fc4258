package tasks

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestHoldersOfAMutexSleepInTurnInFakeTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		mutex := NewMutex()
		began := time.Now()
		InParallel([]time.Duration{time.Second, 2 * time.Second, 4 * time.Second}, func(_ int, pause time.Duration) {
			mutex.Lock()
			defer mutex.Unlock()
			time.Sleep(pause)
		})
		took := time.Since(began)
		if took != 7*time.Second {
			t.Errorf("the holders took %v, want 7s", took)
		}
	})
}
