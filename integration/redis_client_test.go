package integration

import (
	"bufio"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/redis"
)

// redisConn is a bare connection to a server that speaks the Redis protocol.
type redisConn struct {
	conn net.Conn
	in   *bufio.Reader
}

// dialRedis returns a connection once addr takes one.
func dialRedis(t *testing.T, addr string) *redisConn {
	t.Helper()
	var c *redisConn
	eventually(t, "a connection to "+addr, func() error {
		conn, err := net.DialTimeout("tcp", addr, 5*time.Second)
		if err != nil {
			return err
		}
		c = &redisConn{conn, bufio.NewReader(conn)}
		return nil
	})
	t.Cleanup(func() { c.conn.Close() })
	return c
}

// send sends a command without waiting for its answer.
func (c *redisConn) send(args ...string) error {
	_, err := c.conn.Write(redis.Command(args...))
	return err
}

// read returns an answer as it came.
func (c *redisConn) read() (string, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(patience)) // it fails on a closed pipe, whose last answers may be in the buffer
	reply, err := redis.Read(c.in)
	return reply.Raw(), err
}

// readReply waits for the first byte as long as the connection's deadline allows, and then is as patient as read.
func (c *redisConn) readReply() (redis.Reply, error) {
	if _, err := c.in.Peek(1); err != nil {
		return redis.Reply{}, err
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(patience)) // as in read
	return redis.Read(c.in)
}

// do sends a command and returns its answer.
func (c *redisConn) do(args ...string) (string, error) {
	if err := c.send(args...); err != nil {
		return "", err
	}
	return c.read()
}

// must is do for a command that is answered, with an error or not.
func (c *redisConn) must(t *testing.T, args ...string) string {
	t.Helper()
	answer, err := c.do(args...)
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return answer
}

// bulk is the answer that is a byte string.
func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
