package transport

import "github.com/ringraft/ringraft/op"

const (
	// maxAsked is how many bytes of requests a connection may have under way before nothing
	// more is read from it.
	maxAsked = 32 << 20
	// connCost is the memory that an idle connection takes, in bytes: two goroutines, and what
	// has been read last.
	connCost = 32 << 10
	// parkedCost is the memory of a request that waits for something to tell, in bytes, without its
	// frame: a timer, and what wakes it.
	parkedCost = 1 << 10
)

// hold charges n more bytes of requests, or -n less.
func (c *serverConn) hold(n int) {
	c.asked += n
	c.memory.Set(c.asked)
}

// evict ends the connection because the node needs the memory that it holds.
func (c *serverConn) evict(reason string) {
	if c.server.evictions.Allow() {
		c.log.Warn("connection closed to free memory; check this client, or raise --client-memory", "reason", reason)
	}
	c.mu.Lock()
	c.evicted = true
	c.mu.Unlock()
	c.drain(op.Unavailable("%s", reason))
	c.GiveUp()
}

// leave closes the account, once the handler has answered all requests: until then their
// memory is in use.
func (c *serverConn) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = true
	c.closeAccount()
}

func (c *serverConn) closeAccount() {
	if c.left && c.unanswered == 0 {
		c.account.Close()
	}
}
