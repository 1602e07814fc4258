package members

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/placement"
)

// failingLog fails a test with each line that it gets while it is armed.
type failingLog struct {
	t     *testing.T
	armed atomic.Bool
}

func (l *failingLog) Write(line []byte) (int, error) {
	if l.armed.Load() {
		l.t.Errorf("a node logs: %s", line)
	}
	return len(line), nil
}

// The node that is admitted first does not know the second one until it has a cluster map. The meta group adds its
// replicas one at a time, by name, so n3 gets the map last.
func TestSimNodesThatJoinTogetherAcceptEachOther(t *testing.T) {
	t.Parallel()
	for _, apart := range []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond} {
		t.Run(fmt.Sprint(apart, " apart"), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				log := &failingLog{t: t}
				c := simcluster.NewUnformed(t, 1, 1)
				c.Logs = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError}))
				c.Form()
				log.armed.Store(true)
				defer log.armed.Store(false)

				newNodes := []string{"n3", "n2"}
				for _, id := range newNodes {
					c.Nodes[id] = simcluster.NewNode(t, id)
					c.Nodes[id].Join = []string{"n1"}
				}
				var starts sync.WaitGroup
				for _, id := range newNodes {
					starts.Go(func() {
						if err := c.Start(id); err != nil {
							t.Errorf("%s does not join: %v", id, err)
						}
					})
					time.Sleep(apart)
				}
				starts.Wait()
				c.Settle("three voters", func(m placement.Map) bool { return len(m.Voters()) == 3 })
			})
		})
	}
}
