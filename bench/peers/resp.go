package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
)

// respConn is a connection to a server that speaks the Redis protocol.
type respConn struct {
	net.Conn
	in *bufio.Reader
}

// dial connects once somebody listens. The connection ends with ctx.
func (c *cluster) dial(ctx context.Context, address string) (*respConn, error) {
	var conn net.Conn
	err := c.await(ctx, func(context.Context) (err error) {
		conn, err = net.Dial("tcp", address)
		return err
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return &respConn{conn, bufio.NewReader(conn)}, nil
}

// dialWriter connects to the leader, for writes that do not depend on each other.
func (c *cluster) dialWriter(ctx context.Context) (*respConn, error) {
	conn, err := c.dial(ctx, c.primary())
	if err == nil && c.lab.isRingraft() {
		_, err = conn.exchange(encode("WRITEORDER", "key"), 1) // saves two-phase commits
	}
	return conn, err
}

// call sends n commands on a new connection, and returns the last answer.
func (c *cluster) call(ctx context.Context, address string, commands []byte, n int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel() // closes the connection
	conn, err := c.dial(ctx, address)
	if err != nil {
		return "", err
	}
	return conn.exchange(commands, n)
}

// infoFields returns a section of a server's INFO.
func (c *cluster) infoFields(ctx context.Context, address, section string) (map[string]string, error) {
	text, err := c.call(ctx, address, encode("INFO", section), 1)
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	return fields, err
}

// errorAnswer is an error that the server sent. The connection is still usable.
type errorAnswer string

func (e errorAnswer) Error() string { return fmt.Sprintf("the answer is %q", string(e)) }

// exchange sends n commands, and returns the last answer.
func (c *respConn) exchange(commands []byte, n int) (last string, err error) {
	if _, err := c.Write(commands); err != nil {
		return "", err
	}
	for range n {
		if last, err = c.answer(); err != nil {
			return "", err
		}
	}
	return last, nil
}

// answer reads an answer. That of an array is its last element. An error in it is an error.
func (c *respConn) answer() (string, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return "", err
	}
	switch line[0] {
	case '-':
		return "", errorAnswer(line)
	case '$':
		n, err := strconv.Atoi(strings.TrimSpace(string(line[1:])))
		if err != nil || n < 0 {
			return "", err
		}
		value := make([]byte, n+2)
		_, err = io.ReadFull(c.in, value)
		return string(value[:n]), err
	case '*':
		n, err := strconv.Atoi(strings.TrimSpace(string(line[1:])))
		last := ""
		for i := 0; i < n && err == nil; i++ {
			last, err = c.answer()
		}
		return last, err
	}
	return "", nil
}

// encode returns a command as clients of Redis send it.
func encode(words ...string) []byte { return appendCommand(nil, words) }

func appendCommand(b []byte, words []string) []byte {
	b = append(strconv.AppendInt(append(b, '*'), int64(len(words)), 10), "\r\n"...)
	for _, word := range words {
		b = append(strconv.AppendInt(append(b, '$'), int64(len(word)), 10), "\r\n"...)
		b = append(append(b, word...), "\r\n"...)
	}
	return b
}

// primary is the Redis port of the node that leads.
func (c *cluster) primary() string { return c.resp[c.leader] }
