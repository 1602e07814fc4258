package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

const (
	redis  = "redis"
	valkey = "valkey"
)

// startRedis starts a server that writes nothing to disk.
func startRedis(_ context.Context, l *lab) (*cluster, error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, resp: addresses, loader: ringraft, loadArgs: []string{"bench", "--resp", addresses[0]}}
	return c, c.startServer(addresses[0], "--appendonly", "no")
}

// startReplicated starts a server with two replicas, which all sync every write, and
// waits until the replicas follow. A write waits for no replica.
func startReplicated(ctx context.Context, l *lab) (*cluster, error) {
	addresses, err := freeAddresses(3)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, resp: addresses, loader: ringraft, loadArgs: []string{"bench", "--resp", addresses[0]}}
	primary, err := l.delayed(addresses[0])
	if err != nil {
		return nil, err
	}
	host, port, _ := strings.Cut(primary[0], ":")
	for i, address := range addresses {
		args := []string{"--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}
		if i > 0 {
			args = append(args, "--replicaof", host, port)
		}
		if err := c.startServer(address, args...); err != nil {
			return nil, err
		}
	}
	return c, c.await(ctx, func(ctx context.Context) error { return redisFollowed(ctx, addresses[0], 2) })
}

func (c *cluster) startServer(address string, args ...string) error {
	host, port, _ := strings.Cut(address, ":")
	if _, found := c.lab.tools[c.lab.system]; !found {
		return skipped{c.lab.system + "-server is not installed"}
	}
	return c.start(c.lab.system+"-"+port, c.lab.system, append([]string{"--bind", host, "--port", port, "--save", ""}, args...)...)
}

// redisFollowed returns nil once so many replicas follow the server.
func redisFollowed(ctx context.Context, address string, replicas int) error {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "INFO replication\r\nQUIT\r\n"); err != nil {
		return err
	}
	online := 0
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), "slave") && strings.Contains(lines.Text(), "state=online") {
			online++
		}
	}
	if online < replicas {
		return fmt.Errorf("%d of %d replicas follow", online, replicas)
	}
	return nil
}
