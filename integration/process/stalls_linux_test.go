package process

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// clientTimeout is the one that docs/clients.md recommends.
const clientTimeout = 500 * time.Millisecond

// These are limits of the guarantee, see "Writes after a timeout" in docs/reference/guarantees.md.
const (
	// tlsMargin is how much longer than for its previous reply a client with TLS must wait.
	tlsMargin = 250 * time.Millisecond
	// longestTransit is how long a write can be on its way to an overloaded leader.
	longestTransit = 320 * time.Millisecond
)

func TestNoLateWriteOnSlowMachines(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	c := livecluster.Start(t, 3, "--groups", "2")
	n := newLiveNemesis(c)
	n.acts = n.slowMachines()
	n.use([]feature{impatientWriters(c, 0)}, nil, client.Config{})
}

// slowMachines are the faults in which nothing fails.
func (n *liveNemesis) slowMachines() []liveAct {
	acts := []liveAct{
		{"stalls of leaders", func() { n.stall(func() []*livecluster.Node { return []*livecluster.Node{n.leader()} }) }},
		{"stalls of any nodes", func() { n.stall(func() []*livecluster.Node { return n.some(1 + n.random.IntN(len(n.cluster.Nodes))) }) }},
	}
	if _, err := exec.LookPath("strace"); err != nil || os.Geteuid() != 0 {
		n.cluster.T.Log("no slow syncs: they need strace and root")
		return acts
	}
	return append(acts, liveAct{"slow syncs", func() {
		n.delaySyncs(n.between(100*time.Millisecond, time.Second))
		_ = suite.Sleep(n.cluster.T.Context(), 3*time.Second)
	}})
}

func (n *liveNemesis) between(least, most time.Duration) time.Duration {
	return least + time.Duration(n.random.Int64N(int64(most-least)))
}

// stall stops some nodes three times: about as long as a client's timeout, a little longer, and much longer.
func (n *liveNemesis) stall(choose func() []*livecluster.Node) {
	bounds := []time.Duration{300 * time.Millisecond, 700 * time.Millisecond, 1300 * time.Millisecond, 2 * time.Second}
	for i := range 3 {
		n.pauseFor(n.between(bounds[i], bounds[i+1]), choose()...)
		n.recover()
		_ = suite.Sleep(n.cluster.T.Context(), liveRelief)
	}
}

// delaySyncs makes each sync of all nodes take longer.
func (n *liveNemesis) delaySyncs(delay time.Duration) {
	t := n.cluster.T
	for _, node := range n.cluster.Nodes {
		var messages strings.Builder
		tracer := exec.Command("strace", "-qqf", "-o", os.DevNull, "-p", fmt.Sprint(node.Pid()), "-e", "trace=fsync,fdatasync",
			"-e", fmt.Sprint("inject=fsync,fdatasync:delay_exit=", delay.Microseconds()))
		tracer.Stderr = &messages
		if err := tracer.Start(); err != nil {
			t.Fatal(err)
		}
		n.later(func() {
			_ = tracer.Process.Signal(syscall.SIGTERM) // Wait shows whether it has ended before
			if livecluster.ExitCode(tracer.Wait()) > 0 {
				t.Errorf("the syncs of %s were not delayed: %s", node.ID, &messages)
			}
		})
	}
}

// impatientWriters close their connection after a timeout, pause, and write a newer value at any node. Then they leave that key alone.
func impatientWriters(c *livecluster.Cluster, pause time.Duration) feature {
	type rewrite struct{ key, value string }
	var keys atomic.Int64
	rewritten := make(chan rewrite, 1<<16)
	write := func(ctx context.Context, _ *client.Client, random *rand.Rand) {
		form := random.IntN(3)
		first := c.Nodes[random.IntN(len(c.Nodes))]
		key := fmt.Sprintf("impatient:%d:form%d:%s", keys.Add(1), form, first.ID)
		old := [][]string{
			{"SET", key, "old"},
			{"EVAL", "return redis.call('set', KEYS[1], 'old')", "1", key},
			{"MSET", key, "old", "{" + key + "}twin", "old"},
		}[form]
		lastWait, acknowledged := writeImpatiently(ctx, first, 1000, old...)
		value := "new, after the close at " + time.Now().UTC().Format(time.StampMilli) // finds a failure in the logs
		if first.TLS != nil && lastWait+tlsMargin > clientTimeout {
			return
		}
		_ = suite.Sleep(ctx, pause) // think sees the end of the context too
		for acknowledged && think(ctx, 20*time.Millisecond) == nil {
			_, written := writeImpatiently(ctx, c.Nodes[random.IntN(len(c.Nodes))], 1, "SET", key, value)
			if written {
				rewritten <- rewrite{key, value}
				return
			}
		}
		_ = think(ctx, 100*time.Millisecond)
	}
	return feature{activities: []activity{{12, write}}, check: func() {
		close(rewritten)
		c.T.Logf("%d keys were written again", len(rewritten))
		if len(rewritten) == 0 {
			c.T.Error("no client has written again")
		}
		for r := range rewritten {
			c.Want(r.key, r.value)
		}
	}}
}

// writeImpatiently repeats a write on one connection until it fails. It returns how long the last acknowledgement took, if there was one.
func writeImpatiently(ctx context.Context, node *livecluster.Node, times int, command ...string) (lastWait time.Duration, acknowledged bool) {
	socket, err := node.DialRedis()
	if err != nil {
		return 0, false
	}
	defer closeWithoutResending(socket)
	replies := bufio.NewReader(socket)
	for range times {
		sent := time.Now()
		_, _ = socket.Write(redisconn.AppendRequests(nil, [][]string{command})) // a failure shows in the reply
		_ = socket.SetReadDeadline(time.Now().Add(clientTimeout))
		reply, _ := replies.ReadString('\n')
		if reply != "+OK\r\n" {
			break
		}
		lastWait = time.Since(sent)
		acknowledged = true
		if think(ctx, 200*time.Millisecond) != nil {
			break
		}
	}
	return lastWait, acknowledged
}

// closeWithoutResending drops a request that has not reached the node's machine. Otherwise the client's kernel would send it after a
// partition, together with the close. No server can tell that from a new write.
func closeWithoutResending(socket net.Conn) {
	defer socket.Close()
	if secured, ok := socket.(*tls.Conn); ok {
		socket = secured.NetConn()
	}
	tcp := socket.(*net.TCPConn)
	unacknowledged := 0
	raw, _ := tcp.SyscallConn() // these calls fail only for a closed socket
	_ = raw.Control(func(fd uintptr) { unacknowledged, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	if unacknowledged > 0 {
		_ = tcp.SetLinger(0)
	}
}

// TestAStalledNodeServesOnlyClientsThatClosedAtOnce. Each client closes its own direction, and so can see the reply.
func TestAStalledNodeServesOnlyClientsThatClosedAtOnce(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1)
	node := c.Nodes[0]
	node.HTTP = livecluster.FreeAddresses(t, 1)[0]
	node.Args = append(node.Args, "--http", node.HTTP)
	node.Start()
	c.Connect()
	suite.Eventually(t, "the node takes a write", func() error {
		_, written := writeImpatiently(t.Context(), node, 1, "SET", "price", "new")
		if !written {
			return io.ErrNoProgress
		}
		return nil
	})

	node.Pause()
	const load = "SET a 1\r\nDBSIZE\r\nEVAL \"redis.call('set','b','1')\" 0\r\n"
	prompt := sendCorked(t, node.RESP, load+strings.Repeat("INCR n\r\n", 2500))
	_ = prompt.CloseWrite() // a failure shows in the keys
	late := []*net.TCPConn{
		sendText(t, node.RESP, "SET price old\r\n"),
		sendText(t, node.RESP, "DBSIZE\r\nMULTI\r\nDEL price\r\nEXEC\r\n"),
		sendText(t, node.RESP, "FLUSHALL\r\n"),
		sendText(t, node.HTTP, "PUT /price HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nold"),
	}
	_ = suite.Sleep(t.Context(), clientTimeout)
	for _, conn := range late {
		_ = conn.CloseWrite()
	}
	node.Resume()
	for _, conn := range append(late, prompt) {
		_, _ = io.Copy(io.Discard, conn) // until the node is done
	}
	for key, value := range map[string]string{"price": "new", "a": "1", "b": "1", "n": "2500"} {
		c.Want(key, value)
	}
}

func sendText(t *testing.T, address, text string) *net.TCPConn {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(suite.Timeout)) // a failure shows in the write
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	return conn.(*net.TCPConn)
}

// sendCorked lets the kernel hold the text back, so that it leaves with the close even if this process is slow.
func sendCorked(t *testing.T, address, text string) *net.TCPConn {
	conn := sendText(t, address, "")
	raw, err := conn.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { err = syscall.Sendto(int(fd), []byte(text), syscall.MSG_MORE, nil) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return conn
}
