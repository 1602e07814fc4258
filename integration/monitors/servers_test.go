package monitors

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// servers are a master and two replicas, of Ringraft or of Redis.
type servers struct {
	t *testing.T
	*livecluster.Cluster

	start      func(*livecluster.Node) // also without its data directory
	slowCopies func(master *livecluster.Node) (end func())
	fillDisk   func(*livecluster.Node) (end func())
}

func startRingraft(t *testing.T) *servers {
	c := livecluster.New(t, 3, "--groups", "1")
	for i, address := range livecluster.FreeAddresses(t, len(c.Nodes)) {
		c.Nodes[i].Args = append(c.Nodes[i].Args, "--sentinel", address)
	}
	c.StartAll()
	restartWith := func(node *livecluster.Node, args []string) {
		node.Stop()
		node.Args = args
		node.Start()
	}
	return &servers{
		t: t, Cluster: c, start: (*livecluster.Node).Start,
		slowCopies: func(master *livecluster.Node) func() {
			master.Signal(syscall.SIGUSR1) // a snapshot, since only that goes at move-rate
			say(t, master, "CONFIG SET move-rate 1MiB")
			return func() { say(t, master, "CONFIG SET move-rate 1GiB") }
		},
		fillDisk: func(node *livecluster.Node) func() {
			usual := node.Args
			restartWith(node, append(slices.Clone(usual), "--min-free", "1000TiB"))
			return func() { restartWith(node, usual) }
		},
	}
}

func startRedis(t *testing.T) *servers {
	s := &servers{t: t, Cluster: &livecluster.Cluster{T: t}}
	s.start = func(node *livecluster.Node) {
		err := os.MkdirAll(node.Data, 0o700)
		if err != nil {
			t.Fatal(err)
		}
		node.Start()
	}
	s.slowCopies = func(master *livecluster.Node) func() {
		say(t, master, "CONFIG SET rdb-key-save-delay 20000")
		return func() { say(t, master, "CONFIG SET rdb-key-save-delay 0") }
	}
	s.fillDisk = func(node *livecluster.Node) func() {
		limitFiles(t, node, "1")
		return func() { limitFiles(t, node, "unlimited") }
	}
	addresses := livecluster.FreeAddresses(t, 3)
	masterHost, masterPort, _ := net.SplitHostPort(addresses[0]) // it has both
	for i, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		data := filepath.Join(t.TempDir(), "data")
		node := &livecluster.Node{T: t, Node: cluster.Node{
			ID: fmt.Sprint("redis", i), RESP: address, Data: data, LogFile: data + ".log", Program: oracle.Path(t),
			Wrapper: []string{"sh", "-c", `trap "" XFSZ; exec "$@"`, "sh"}, // a write beyond the limit then fails, as on a full disk
			Args: []string{"--bind", host, "--port", port, "--dir", data, "--save", "", "--appendonly", "yes", "--protected-mode", "no",
				"--repl-diskless-sync-delay", "0", "--replica-ignore-disk-write-errors", "yes"},
		}}
		if i > 0 {
			node.Args = append(node.Args, "--replicaof", masterHost, masterPort)
		}
		s.start(node)
		s.Nodes = append(s.Nodes, node)
	}
	t.Cleanup(s.End)
	return s
}

// limitFiles sets how many bytes a file of a running process may have.
func limitFiles(t *testing.T, node *livecluster.Node, bytes string) {
	t.Helper()
	out, err := exec.Command("prlimit", "--pid", fmt.Sprint(node.Pid()), "--fsize="+bytes+":").CombinedOutput()
	if err != nil {
		t.Fatalf("prlimit: %v: %s", err, out)
	}
}

// settle waits until both replicas are in sync.
func (s *servers) settle() (master, replica *livecluster.Node) {
	suite.Eventually(s.t, "a master has two replicas", func() error {
		i := slices.IndexFunc(s.Nodes, func(node *livecluster.Node) bool { return matches(node, "role", "master") == nil })
		if i < 0 {
			return errors.New("there is no master")
		}
		master = s.Nodes[i]
		replicas := s.Others(master)
		replica = replicas[0]
		return errors.Join(matches(master, "connected_slaves", "2"),
			matches(replicas[0], "master_link_status", "up"), matches(replicas[1], "master_link_status", "up"))
	})
	return master, replica
}

func (s *servers) await(node *livecluster.Node, field, value string) {
	s.t.Helper()
	suite.Eventually(s.t, node.ID+" shows the state", func() error { return matches(node, field, value) })
}

// matches returns an error unless INFO has a line that fits two regular expressions.
func matches(node *livecluster.Node, field, value string) error {
	info, err := infoOf(node)
	if err == nil && !regexp.MustCompile("(?m)^"+field+":("+value+")\r$").MatchString(info) {
		err = fmt.Errorf("%s has no %s:%s", node.ID, field, value)
	}
	return err
}

func infoOf(node *livecluster.Node) (string, error) {
	conn, err := net.DialTimeout("tcp", node.RESP, time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_, err = io.WriteString(conn, "INFO\r\n")
	err = errors.Join(err, conn.SetDeadline(time.Now().Add(suite.Timeout)))
	if err != nil {
		return "", err
	}
	reply, err := redis.Read(bufio.NewReader(conn))
	if err != nil || !strings.HasPrefix(reply.Text, "$") {
		return "", fmt.Errorf("INFO of %s: %q, %v", node.ID, reply.Text, err)
	}
	return reply.Content(), nil
}

// say sends a command that must succeed. Spaces divide its words.
func say(t *testing.T, node *livecluster.Node, line string) {
	t.Helper()
	conn := redisconn.Dial(t, node.RESP)
	defer conn.Socket.Close()
	reply := conn.Must(t, strings.Split(line, " ")...)
	if strings.HasPrefix(reply, "-") {
		t.Fatalf("%.100s: %s", line, reply)
	}
}
