package resp

import (
	"net"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestAGroupHaltsForWritesThatArriveBeforeItsError: the rest of a pipeline reaches the cluster port while its first write is in flight.
func TestAGroupHaltsForWritesThatArriveBeforeItsError(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := newLoopRig(t, ServerConfig{ClusterListeners: []net.Listener{listener}})
	r.node.bend = func(req op.Request, _ op.Result) *op.Error {
		if req.Op.Code() == op.CodeSet {
			return op.Unavailable("an outage")
		}
		return nil
	}
	c := dial(t, listener.Addr().String())
	r.holdWrites()
	c.send("SET {a}dropped 1")
	<-r.node.kept
	r.node.setHold(nil)
	c.send("INCR {a}later")
	r.node.release(0)
	first, _, _ := strings.Cut(c.read(), " ")
	second, _, _ := strings.Cut(c.read(), " ")
	refused := first == "-CLUSTERDOWN" && second == "-CLUSTERDOWN"
	unanswered := first == "-UNKNOWN" && second == "-TRYAGAIN" // the time limit has ended during an attempt
	if !refused && !unanswered {
		t.Errorf("replies %s and %s, want the outage and a refusal", first, second)
	}
	dial(t, r.addr).want("GET {a}later", "nil")
	c.want("PING", "+PONG")
	c.want("INCR {a}later", ":1")
}
