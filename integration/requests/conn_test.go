package requests

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// command is the name of a Redis command, and its arguments.
type command []string

// conn is a connection to a node or to Redis.
type conn struct {
	socket net.Conn
	in     *bufio.Reader
}

// dial connects, and sends the commands of the greeting.
func dial(network, address string, greeting ...command) (*conn, error) {
	socket, err := net.DialTimeout(network, address, suite.Timeout)
	if err != nil {
		return nil, err
	}
	c := &conn{socket, bufio.NewReaderSize(socket, 64*kib)}
	if _, err := c.must(greeting...); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) close() { _ = c.socket.Close() }

// pipeline reads the replies while it still sends. After an error, the connection is closed.
func (c *conn) pipeline(commands ...command) ([]redis.Reply, error) {
	sent := make(chan error, 1)
	go func() { sent <- c.send(commands...) }()
	replies, err := c.read(len(commands))
	if err != nil {
		c.close()
	}
	return replies, errors.Join(err, <-sent)
}

// must is pipeline for commands that must all succeed.
func (c *conn) must(commands ...command) ([]redis.Reply, error) {
	replies, err := c.pipeline(commands...)
	for i, reply := range replies {
		if isError(reply) {
			return nil, fmt.Errorf("%.30q: %s", commands[i][:min(3, len(commands[i]))], reply.Line())
		}
	}
	return replies, err
}

func (c *conn) send(commands ...command) error {
	var buffer []byte
	for i, words := range commands {
		buffer = redis.AppendCommand(buffer, words...)
		if len(buffer) < mib && i < len(commands)-1 {
			continue
		}
		_ = c.socket.SetWriteDeadline(time.Now().Add(suite.Timeout)) // on a closed connection, Write fails too
		if _, err := c.socket.Write(buffer); err != nil {
			return err
		}
		buffer = buffer[:0]
	}
	return nil
}

func (c *conn) read(count int) ([]redis.Reply, error) {
	replies := make([]redis.Reply, 0, count)
	for range count {
		_ = c.socket.SetReadDeadline(time.Now().Add(suite.Timeout)) // on a closed connection, Read fails too
		reply, err := redis.Read(c.in)
		if err != nil {
			return replies, fmt.Errorf("reply %d of %d: %w", len(replies)+1, count, err)
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

func isError(r redis.Reply) bool { return strings.HasPrefix(r.Text, "-") }

// word returns the text of a simple or a bulk string.
func word(r redis.Reply) string {
	if r.Text[0] == '$' {
		return r.Content()
	}
	return r.Line()[1:]
}
