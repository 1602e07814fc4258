package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const (
	redis  = "redis"
	valkey = "valkey"
	// redisTwin is the program that Debian's redis-tools has under this name. It is
	// redis-server, if it is called so; installing that package starts no service.
	redisTwin = "redis-check-rdb"
)

// withValkey adds a scenario of Valkey after each one of Redis. Both take the same flags and commands.
func withValkey(scenarios []scenario) (all []scenario) {
	for _, s := range scenarios {
		all = append(all, s)
		if s.system == redis {
			s.system, s.cases = valkey, slices.Clone(s.cases)
			all = append(all, s)
		}
	}
	return all
}

// findRedis takes redis-server from the path, or from Debian's package redis-tools, which it
// installs where that can be done.
func (l *lab) findRedis(ctx context.Context) error {
	if path, err := exec.LookPath("redis-server"); err == nil {
		l.tools[redis] = command{program: path}
		return nil
	}
	path, err := exec.LookPath(redisTwin)
	if err != nil {
		if err := installRedis(ctx); err != nil {
			return fmt.Errorf("there is no redis-server, and it cannot be installed; install it, or leave redis out of -systems: %w", err)
		}
		if path, err = exec.LookPath(redisTwin); err != nil {
			return err
		}
	}
	l.tools[redis] = command{program: path, title: "redis-server"}
	return nil
}

func installRedis(ctx context.Context) error {
	fmt.Fprintln(os.Stderr, "installing the package redis-tools")
	if err := runProgram(ctx, "apt-get update", "apt-get", "update", "-q"); err != nil {
		return err
	}
	return runProgram(ctx, "apt-get install", "apt-get", "install", "-q", "-y", "--no-install-recommends", "redis-tools")
}

// startRedis starts a server that writes nothing to disk.
func startRedis(_ context.Context, l *lab) (*cluster, error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, loader: ringraft, loadArgs: []string{"bench", "--resp", addresses[0]}}
	return c, c.startServer(addresses[0], "--appendonly", "no")
}

// startReplicated starts a server with two replicas, which all sync every write, and
// waits until the replicas follow. A write counts once a replica has it.
func startReplicated(ctx context.Context, l *lab) (*cluster, error) {
	addresses, err := freeAddresses(3)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, loader: ringraft, loadArgs: []string{"bench", "--resp", addresses[0], "--resp-wait", "1"}}
	host, port, _ := strings.Cut(addresses[0], ":")
	for i, address := range addresses {
		args := []string{"--appendonly", "yes", "--appendfsync", "always"}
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
