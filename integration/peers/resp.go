package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"strings"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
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
	s := c.lab.security
	if s == nil {
		return &respConn{conn, bufio.NewReader(conn)}, nil
	}
	encrypted := tls.Client(conn, s.tls)
	r := &respConn{encrypted, bufio.NewReader(encrypted)}
	return r, r.exchange(resp.Command("AUTH", s.password), 1)
}

// dialWriter connects to the leader, for writes that do not depend on each other.
func (c *cluster) dialWriter(ctx context.Context) (*respConn, error) {
	conn, err := c.dial(ctx, c.primary())
	if err == nil && c.lab.isRingraft() {
		err = conn.exchange(resp.Command("WRITEORDER", "key"), 1) // saves two-phase commits
	}
	return conn, err
}

// call sends n commands on a new connection, and returns the last answer if that is a string.
func (c *cluster) call(ctx context.Context, address string, commands []byte, n int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel() // closes the connection
	conn, err := c.dial(ctx, address)
	if err != nil {
		return "", err
	}
	if err := conn.exchange(commands, n-1); err != nil {
		return "", err
	}
	last, err := resp.Read(conn.in)
	if err == nil && last.Text[0] == '-' {
		err = resp.Error(last.Line())
	}
	return last.Content(), err
}

// infoFields returns a section of a server's INFO.
func (c *cluster) infoFields(ctx context.Context, address, section string) (map[string]string, error) {
	text, err := c.call(ctx, address, resp.Command("INFO", section), 1)
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	return fields, err
}

// exchange sends commands, and drops n answers. It ends at an error in an answer.
func (c *respConn) exchange(commands []byte, n int) error {
	_, err := c.Write(commands)
	for i := 0; i < n && err == nil; i++ {
		err = resp.Skip(c.in)
	}
	return err
}

// primary is the Redis port of the node that leads.
func (c *cluster) primary() string { return c.resp[c.leader] }
