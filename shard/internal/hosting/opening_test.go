package hosting

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestReplicasOpenOnAllProcessors(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		processors, damaged := runtime.GOMAXPROCS(0), errors.New("damaged")
		var begun atomic.Int64
		loaded, result := make(chan struct{}), make(chan error)
		go func() {
			result <- openTogether(make([]uint64, processors+1), func(uint64) error {
				if int(begun.Add(1)) > processors {
					return damaged
				}
				<-loaded
				return nil
			})
		}()
		synctest.Wait()
		if got := int(begun.Load()); got != processors {
			t.Errorf("%d replicas load at once, want %d", got, processors)
		}
		close(loaded)
		if err := <-result; !errors.Is(err, damaged) {
			t.Errorf("got %v, want %v", err, damaged)
		}
	})
}
