package redis

import (
	"bufio"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestOrderHoldsOnSharedConnections has real sockets, and kills the master.
func TestOrderHoldsOnSharedConnections(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3, "--resp-mode", "standalone")
	shared := redisload.NewSharedCrowd(t, 1, workload.NewTally())
	defer shared.Stop()
	for _, node := range c.Nodes {
		shared.Join(func() *redisconn.Conn {
			conn, err := node.DialRedis()
			if err != nil {
				return nil
			}
			return &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)}
		})
	}
	startInRounds(shared)
	awaitCrowd(shared, 1000)
	master := c.Leader(1)
	master.Kill()
	awaitCrowd(shared, 1000)
	shared.Stop()
	shared.CheckData(redisconn.Dial(t, c.Others(master)[0].RESP))
	shared.CheckHistories(t)
}

// startInRounds is for real time. All callers begin a burst when the last one has ended, so those of a dead node do not spin.
func startInRounds(s *redisload.SharedCrowd) {
	s.Clients.Go(func() {
		for s.Running.Err() == nil {
			var round sync.WaitGroup
			for _, caller := range s.Callers {
				round.Go(caller.Burst)
			}
			round.Wait()
		}
	})
}

// awaitCrowd returns when so many more calls have succeeded.
func awaitCrowd(s *redisload.SharedCrowd, calls int) {
	want := s.Tally.Done() + calls
	if !suite.ComesTrue(suite.Timeout, func() bool { return s.Tally.Done() >= want }) {
		s.T.Fatalf("the callers make no progress: %v", s.Tally)
	}
}
