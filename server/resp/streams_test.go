package resp

import (
	"strings"
	"testing"
)

// TestReadersOfStreamsWait: a new entry goes to all readers that want it, and to one member of each group.
func TestReadersOfStreamsWait(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, addr)
	c.want("XADD s 1-1 f old", "1-1")
	c.want("XGROUP CREATE s g $", "+OK")
	c.want("XGROUP CREATE s h $", "+OK")
	c.want("XREAD BLOCK 0 STREAMS none s 0 0", "[[s [[1-1 [f old]]]]]")
	c.want("XREADGROUP GROUP g m BLOCK 0 STREAMS s 0", "[[s []]]") // nothing old, and no reason to wait
	clients := make([]*testClient, 6)
	for i, command := range []string{
		"XREAD BLOCK 0 STREAMS s 7", "XREAD BLOCK 0 STREAMS other s 0 $", "XREAD BLOCK 0 STREAMS s 1-1",
		"XREADGROUP GROUP g a BLOCK 0 STREAMS s >", "XREADGROUP GROUP g b BLOCK 0 STREAMS s >", "XREADGROUP GROUP h a BLOCK 0 STREAMS s >",
	} {
		clients[i] = dial(t, addr)
		clients[i].send(command)
		awaitBlocked(t, s, i+1)
	}
	want := func(client int, answer string) {
		t.Helper()
		if got := clients[client].read(); got != answer {
			t.Errorf("client %d got %s, want %s", client, got, answer)
		}
	}
	c.want("XADD s 2-1 f v", "2-1")
	for _, i := range []int{1, 2, 3, 5} {
		want(i, "[[s [[2-1 [f v]]]]]")
	}
	awaitBlocked(t, s, 2)
	c.want("XADD s 8-1 f w", "8-1")
	want(0, "[[s [[8-1 [f w]]]]]")
	want(4, "[[s [[8-1 [f w]]]]]")
	clients[0].send("XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
	awaitBlocked(t, s, 1)
	c.want("XGROUP DESTROY s g", ":1")
	if got := clients[0].read(); !strings.HasPrefix(got, "-NOGROUP") {
		t.Errorf("the group is gone: %s", got)
	}
	c.want("XREAD BLOCK 1 STREAMS s $", "nil")
}
