package resp

import (
	"sync"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestPromotionClosesOnlyTheConnectionsOfTheReplica(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	applied, promoted := make(chan struct{}), make(chan struct{})
	holdFirstWrite := sync.OnceFunc(func() {
		close(applied)
		<-promoted
	})
	node.bend = func(req op.Request, _ op.Result) *op.Error {
		if _, writes := req.Op.(op.Write); writes {
			holdFirstWrite()
		}
		return nil
	}
	observer := observing(Topology{Master: Instance{Node: "n2"}, Sentinel: true})
	s, address := startServer(t, ServerConfig{Node: node, Standalone: true, Observer: observer})
	idle, subscriber, writer := dial(t, address), dial(t, address), dial(t, address)
	idle.want("PING", "+PONG")
	subscriber.wantPrefix("SUBSCRIBE room", "[subscribe")
	writer.send("INCR n")
	<-applied
	s.failover.FollowRole(s.ctx)

	observer.topology.Store(&Topology{Master: Instance{Node: "n1"}, Sentinel: true})
	newcomer := dial(t, address)
	newcomer.wantPrefix("ROLE", "[master")
	s.failover.FollowRole(s.ctx)
	close(promoted)
	if got := writer.read(); got != ":1" {
		t.Errorf("the write in flight got %q, want :1", got)
	}
	for _, c := range []*testClient{idle, subscriber, writer} {
		c.ended()
	}
	newcomer.want("PING", "+PONG")
}

func TestAMasterClosesConnectionsThatHaveSeenAReplica(t *testing.T) {
	t.Parallel()
	self := Instance{Node: "n1"}
	for name, between := range map[string]Topology{
		"elected again":     {Sentinel: true},
		"no longer drained": {Master: self, Drained: true},
	} {
		t.Run(name, func(t *testing.T) {
			master := Topology{Master: self, Sentinel: between.Sentinel}
			observer := observing(master)
			s, address := startServer(t, ServerConfig{Node: newTestNode(t), Standalone: true, Observer: observer})
			s.failover.FollowRole(s.ctx)
			unaware := dial(t, address)
			unaware.send("BLPOP q 0")
			observer.topology.Store(&between)
			var told []*testClient
			for _, question := range []string{"ROLE", "HELLO", "INFO replication"} {
				c := dial(t, address)
				c.send(question, "BLPOP other 0")
				c.read()
				told = append(told, c)
			}
			awaitBlocked(t, s, len(told)+1)

			observer.topology.Store(&master)
			s.failover.FollowRole(s.ctx)
			for _, c := range told {
				c.ended()
			}
			dial(t, address).want("RPUSH q job", ":1")
			if got := unaware.read(); got != "[q job]" {
				t.Errorf("the other client got %q, want its job", got)
			}
		})
	}
}
