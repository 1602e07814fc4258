package resp

import (
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// scriptedObserver reports the topology that a test has stored.
type scriptedObserver struct {
	soleMaster
	topology atomic.Pointer[Topology]
}

func (o *scriptedObserver) Topology() Topology { return *o.topology.Load() }

func observing(t Topology) *scriptedObserver {
	o := new(scriptedObserver)
	o.topology.Store(&t)
	return o
}

// startMaster serves a node that a Sentinel names as the master. demote names another one, which disconnects the clients.
func startMaster(t *testing.T) (s *Server, address string, demote func()) {
	t.Helper()
	observer := observing(Topology{Master: Instance{Node: "n1"}, Sentinel: true})
	s, address = startServer(t, ServerConfig{Node: newTestNode(t), Standalone: true, Observer: observer})
	s.failover.FollowRole(t.Context())
	return s, address, func() {
		observer.topology.Store(&Topology{Master: Instance{Node: "n2"}, Sentinel: true})
		s.failover.FollowRole(t.Context())
	}
}

func TestBlockedClientsGetAClosedConnection(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		standalone bool
		next       *Topology // nil: the node stops
	}{
		"stop":                    {standalone: true},
		"stop in cluster mode":    {},
		"cut off":                 {standalone: true, next: &Topology{}},
		"cut off in cluster mode": {next: &Topology{}},
		"handover":                {standalone: true, next: &Topology{Master: Instance{Node: "n2"}, Sentinel: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			observer := observing(Topology{Master: Instance{Node: "n1"}})
			s, address := startServer(t, ServerConfig{Node: newTestNode(t), Standalone: c.standalone, Observer: observer})
			s.failover.FollowRole(s.ctx)
			dial(t, address).want("XGROUP CREATE s g $ MKSTREAM", "+OK")
			var clients []*testClient
			for _, line := range []string{
				"BLPOP q 0", "BRPOP q 0", "BLMPOP 0 1 q LEFT", "BLMOVE q r LEFT LEFT 0", "BRPOPLPUSH q r 0", "BZPOPMIN z 0", "BZPOPMAX z 0",
				"BZMPOP 0 1 z MIN", "XREAD BLOCK 0 STREAMS s $", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
			} {
				client := dial(t, address)
				client.send("ECHO before", line, "ECHO after")
				clients = append(clients, client)
			}
			awaitBlocked(t, s, len(clients))
			if c.next == nil {
				go s.Shutdown(t.Context())
			} else {
				observer.topology.Store(c.next)
				for range 10 {
					s.failover.FollowRole(s.ctx)
				}
			}
			for _, client := range clients {
				if got := client.read(); got != "before" {
					t.Errorf("the first reply is %q", got)
				}
				client.ended()
			}
		})
	}
}

func TestAnErrorOfAFailoverClosesTheConnection(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	node := newTestNode(t)
	node.bend = func(req op.Request, _ op.Result) *op.Error {
		if _, writes := req.Op.(op.Write); writes {
			return op.UnknownOutcome("the leader is gone")
		}
		return nil
	}
	stopping := observing(Topology{Master: Instance{Node: "n2"}, Stopping: true})
	_, address := startServer(t, ServerConfig{Node: node, Standalone: true, Observer: stopping})
	_, inClusterMode := startServer(t, ServerConfig{Node: node, Observer: stopping})
	var clients []*testClient
	for _, line := range []string{"SET a 1", "MSET {b}1 1 {b}2 2", "LPOP c"} {
		c := dial(t, address)
		c.wantPrefix("SET k", "-ERR wrong number")
		c.send("GET missing", line, "PING")
		clients = append(clients, c)
	}
	dial(t, inClusterMode).wantPrefix("SET d 1", "-UNKNOWN")
	for _, c := range clients {
		if got := c.read(); got != "nil" {
			t.Errorf("the reply before the failure is %q", got)
		}
		c.ended()
	}
}

func TestALoginBeforeTheUsersAreKnownGetsLoading(t *testing.T) {
	t.Parallel()
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: access.NewDirectory()})
	c := dial(t, address)
	for _, line := range []string{"AUTH secret", "AUTH shop secret", "HELLO 3 AUTH default secret"} {
		c.wantPrefix(line, "-LOADING")
	}
}

func TestCommandsBlockAgainAfterADisconnect(t *testing.T) {
	t.Parallel()
	_, address, demote := startMaster(t)
	demote()
	dial(t, address).want("BLPOP q 0.001", "nil")
}

func TestCutOffNodeDisconnectsIdleClientsOnlyWithASentinel(t *testing.T) {
	t.Parallel()
	for _, sentinel := range []bool{false, true} {
		observer := observing(Topology{Master: Instance{Node: "n1"}, Sentinel: sentinel})
		s, address := startServer(t, ServerConfig{Node: newTestNode(t), Standalone: true, Observer: observer})
		c := dial(t, address)
		c.want("PING", "+PONG")
		observer.topology.Store(&Topology{Sentinel: sentinel})
		for range 10 {
			s.failover.FollowRole(s.ctx)
		}
		if sentinel {
			c.ended()
		} else {
			c.want("PING", "+PONG")
		}
	}
}
