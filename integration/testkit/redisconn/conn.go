package redisconn

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// Conn is a bare connection to a server that speaks the Redis protocol.
type Conn struct {
	Socket net.Conn
	In     *bufio.Reader
}

// Dial returns a connection once addr takes one.
func Dial(t *testing.T, addr string) *Conn {
	t.Helper()
	var c *Conn
	suite.Eventually(t, "a connection to "+addr, func() error {
		conn, err := net.DialTimeout("tcp", addr, 5*time.Second)
		if err != nil {
			return err
		}
		c = &Conn{conn, bufio.NewReader(conn)}
		return nil
	})
	t.Cleanup(func() { c.Socket.Close() })
	return c
}

// Send sends a command without waiting for its answer.
func (c *Conn) Send(args ...string) error {
	_ = c.Socket.SetWriteDeadline(time.Now().Add(suite.Timeout)) // on a closed connection, Write fails too
	_, err := c.Socket.Write(redis.Command(args...))
	return err
}

// Read returns an answer as it came.
func (c *Conn) Read() (string, error) {
	_ = c.Socket.SetReadDeadline(time.Now().Add(suite.Timeout)) // it fails on a closed pipe, whose last answers may be in the buffer
	reply, err := redis.Read(c.In)
	return reply.Raw(), err
}

// ReadReply waits for the first byte as long as the connection's deadline allows, and then is as patient as read.
func (c *Conn) ReadReply() (redis.Reply, error) {
	if _, err := c.In.Peek(1); err != nil {
		return redis.Reply{}, err
	}
	_ = c.Socket.SetReadDeadline(time.Now().Add(suite.Timeout)) // as in read
	return redis.Read(c.In)
}

// Do sends a command and returns its answer.
func (c *Conn) Do(args ...string) (string, error) {
	if err := c.Send(args...); err != nil {
		return "", err
	}
	return c.Read()
}

// Must is do for a command that is answered, with an error or not.
func (c *Conn) Must(t *testing.T, args ...string) string {
	t.Helper()
	answer, err := c.Do(args...)
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return answer
}

// Bulk is the answer that is a byte string.
func Bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

// IntegerIn returns the number in an integer reply.
func IntegerIn(answer string) (n int, ok bool) {
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(answer, ":")))
	return n, err == nil
}

// ReadReplies returns count replies, or those before the error.
func (c *Conn) ReadReplies(count int) (replies []redis.Reply, err error) {
	for range count {
		_ = c.Socket.SetReadDeadline(time.Now().Add(suite.Timeout)) // a closed connection may have replies in the buffer
		reply, err := c.ReadReply()
		if err != nil {
			return replies, err
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

// LeavesOf flattens replies. It returns the content of bulk strings, "" for nil, and other replies as they came.
func LeavesOf(replies []redis.Reply) (leaves []string) {
	for _, reply := range replies {
		switch reply.Text[0] {
		case '*':
			leaves = append(leaves, LeavesOf(reply.Items)...)
		case '$':
			leaves = append(leaves, reply.Content())
		default:
			leaves = append(leaves, reply.Text)
		}
	}
	return leaves
}

// MustReply returns the parsed reply to a command that must succeed.
func (c *Conn) MustReply(t *testing.T, args ...string) redis.Reply {
	t.Helper()
	results, err := c.Exchange([]Step{CommandStep(0, args...)})
	if err != nil || results[0].Items[0].Text[0] == '-' {
		t.Fatalf("%q: %q, %v", args, results, err)
	}
	return results[0].Items[0]
}
