package server

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"
)

func TestShutdownStopsTheNodeWithoutAFailure(t *testing.T) {
	t.Parallel()
	n := startReady(t, Config{Redis: anyPort})
	conn := sayTo(t, n.Redis(), "SET k v\nSHUTDOWN NOSAVE NOW FORCE\nPING")
	got, err := io.ReadAll(conn)
	conn.Close()
	if string(got) != "+OK\r\n" || err != nil {
		t.Fatalf("got %q, %v; want only the reply to SET", got, err)
	}
	<-n.Done()
	succeed(t, n.Close())
}

func TestNoNodeWritesDuringAPause(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 3, Groups: 1})
	addresses := cluster.Redis()
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	for _, address := range addresses {
		conn := sayTo(t, address, "RPUSH l x")
		writers.Go(func() {
			lines := bufio.NewScanner(conn)
			for lines.Scan() {
				fmt.Fprintln(conn, "RPUSH l x")
			}
		})
	}
	admin := sayTo(t, addresses[0], "")
	lines := bufio.NewScanner(admin)
	do := func(line string) string {
		fmt.Fprintln(admin, line)
		lines.Scan()
		succeed(t, lines.Err())
		return lines.Text()
	}
	for range 10 {
		succeed(t, replies(t, addresses[1], "CLIENT PAUSE 3600000 WRITE", "+OK +OK"))
		before := do("LLEN l")
		for range 50 {
			if now := do("LLEN l"); now != before {
				t.Fatalf("the length went from %s to %s during a pause", before, now)
			}
		}
		succeed(t, replies(t, addresses[2], "CLIENT UNPAUSE", "+OK +OK"))
		for now := before; now == before; {
			now = do("LLEN l")
		}
	}
	succeed(t, replies(t, addresses[0], "CLIENT PAUSE 3600000 WRITE", "+OK +OK"))
	cluster.Stop("n3")
	succeed(t, replies(t, addresses[0], "CLIENT PAUSE 3600000 WRITE", "-ERR not confirmed by n3:"))
}

func TestAPauseEndsWhenItsNodeStops(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 3, Groups: 1})
	addresses := cluster.Redis()
	succeed(t, replies(t, addresses[2], "CLIENT PAUSE 3600000 ALL", "+OK +OK"))
	succeed(t, cluster.nodeLocked("n3").node.Close())
	succeed(t, replies(t, addresses[0], "PING", "+PONG"))
}

func TestShutdownWaitsWhileTheNodeIsNeeded(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 3, Groups: 1})
	cluster.Stop("n1")
	cluster.Stop("n3")
	cluster.nodes[2].cfg.StopWait = time.Hour
	cluster.Start("n3")
	n := cluster.nodes[2].node
	soon(t, n, func() error { return replies(t, n.Redis(), "SET k v", "+OK +OK") })
	succeed(t, replies(t, n.Redis(), "SHUTDOWN ABORT", "No shutdown in progress"))

	blocked := bufio.NewScanner(sayTo(t, n.Redis(), "PING\nSHUTDOWN"))
	readLine(t, blocked, "+PONG")
	soon(t, n, func() error {
		if !n.shard.Status().ToldToStop {
			return errors.New("the node does not wait")
		}
		return nil
	})
	succeed(t, replies(t, n.Redis(), "GET k\nSHUTDOWN ABORT", "$1 v +OK +OK"))
	readLine(t, blocked, "-ERR Errors trying to SHUTDOWN")
	if n.shard.Status().ToldToStop {
		t.Error("after the abort, the node tells the others that it stops")
	}

	n.Stop()
	succeed(t, replies(t, n.Redis(), "SHUTDOWN ABORT", "cannot be aborted"))
	sayTo(t, n.Redis(), "SHUTDOWN NOW").Close()
	<-n.Done()
}
