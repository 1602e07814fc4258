package resp

import "testing"

// TestOwnFlushInvalidatesEverythingWithItsReply, as in Redis. No key changes here, so no other message can come first.
func TestOwnFlushInvalidatesEverythingWithItsReply(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := tracker(t, addr, " BCAST")
	c.want("FLUSHALL", "+OK")
	if c.in.Buffered() == 0 {
		t.Fatal("the reply comes without an invalidation")
	}
	c.gets("[invalidate nil]")
}
