package session

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestManyWaitingCommandsCheckTheirClientsLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 2 * maxCheckRate
		var waiting, checks atomic.Int64
		var ends []func()
		for range commands {
			l := NewTimeLimit(t.Context(), time.Hour, func() { checks.Add(1) })
			l.Waiting = &waiting
			_, end := l.Usual()
			ends = append(ends, end)
		}
		time.Sleep(3 * time.Second)
		synctest.Wait()
		checks.Store(0)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		for _, end := range ends {
			end()
		}
		if checks.Load() != commands || waiting.Load() != 0 {
			t.Errorf("%d checks in 2 s, and %d commands still count; want %d and 0", checks.Load(), waiting.Load(), commands)
		}
	})
}
