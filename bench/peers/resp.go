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
		return "", fmt.Errorf("the answer is %q", line)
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
