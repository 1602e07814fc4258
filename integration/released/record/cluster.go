package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/released"
	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// settle is enough time for a node to do one step.
const settle = 300 * time.Millisecond

// cluster is three processes of a release. Without a witness, each group has one replica, so a stopped process holds a transaction up.
type cluster struct {
	dir     string
	program string
	nodes   map[string]*launcher.Node
	http    string // address of n1
	client  *client.Client
	level   uint64
	round   int // makes names that were not used before
}

// flagsOf returns the flags of a node in the recording of a name.
func flagsOf(name, node string) []string {
	switch name {
	case "witness":
		return []string{"--groups", "1", "--slots", "redis", fmt.Sprint("--witness=", node == released.Witness)}
	case "bolt":
		return []string{"--groups", "3", "--replicas", "1", "--log", name}
	}
	return []string{"--groups", "3", "--replicas", "1", "--log", "shared"}
}

func (c *cluster) start(ctx context.Context, program, name string) {
	c.program = program
	c.nodes = map[string]*launcher.Node{}
	count := len(released.Nodes())
	nodes := must(launcher.Nodes(program, c.dir, launcher.Localhost, count, "--log-level", "error"))
	web := must(launcher.FreeAddresses(launcher.OwnHost(), count))
	c.http = web[0]
	var endpoints []string
	for i, n := range nodes {
		n.Args = append(n.Args, "--http", web[i], "--machine", "machine-"+n.ID)
		n.Args = append(n.Args, flagsOf(name, n.ID)...)
		n.LogFile = c.dir + "-" + n.ID + ".log" // all that is in the directory gets recorded
		check(n.Start())
		c.nodes[n.ID] = n
		endpoints = append(endpoints, n.Native)
	}
	time.Sleep(3 * time.Second) // until the cluster has formed
	cfg := client.Config{Endpoints: endpoints, Read: client.Linearizable, SessionTTL: day}
	c.client = must(client.New(ctx, cfg))
	c.level = must(c.client.Map(ctx)).FeatureLevel
	c.addUser(ctx, released.Admin, access.Grant{Read: true, Write: true}, "scan", "script", "protect", "admin")
	time.Sleep(settle)
	cfg.User, cfg.Secret = released.Admin, released.Secret
	c.client = must(client.New(ctx, cfg))
}

func (c *cluster) addUser(ctx context.Context, name string, grant access.Grant, may ...string) {
	rights := access.Rights{Grants: []access.Grant{grant}, May: must(access.ParseAbilities(may))}
	check(direct.Of(c.client).Change(ctx, clusterop.SetUser{Account: access.Account{Name: name, Secrets: []access.Secret{access.KeepSecret(released.Secret)}, Rights: rights}}))
}

// kill ends the processes without a chance to finish anything.
func (c *cluster) kill() {
	for _, n := range c.nodes {
		n.Kill()
	}
}

func (c *cluster) remove() {
	c.kill()
	for _, n := range c.nodes {
		fmt.Fprint(os.Stderr, n.WholeLog())
		_ = os.Remove(n.LogFile) // a leftover does no harm
	}
	check(os.RemoveAll(c.dir))
}

func (c *cluster) signal(id string, signal syscall.Signal) {
	_ = c.nodes[id].Signal(signal) // it may have been killed
}

// run runs a command of the release, and returns its output.
func (c *cluster) run(ctx context.Context, args ...string) []byte {
	cmd := exec.CommandContext(ctx, c.program, args...)
	cmd.Env = []string{"RINGRAFT_ENDPOINTS=" + c.nodes["n1"].Native, "RINGRAFT_USER=" + released.Admin, "RINGRAFT_SECRET=" + released.Secret}
	cmd.Stderr = os.Stderr
	return must(cmd.Output())
}

// tag returns a hash tag for keys that a node holds. Their slots ascend from n3 to n1, so n3 is the home of a transaction.
func (c *cluster) tag(ctx context.Context, id string) string {
	m := must(c.client.Map(ctx))
	third := map[string]int{"n3": 0, "n2": 1, "n1": 2}[id]
	for i := range 100_000 {
		tag := fmt.Sprintf("{%d}", i)
		slot := op.XXHash.SlotOf([]byte(tag))
		for _, group := range m.Replicas(id) {
			if m.GroupOf(slot) == group && int(slot)*3/op.Slots == third {
				return tag
			}
		}
	}
	panic("no slot fits " + id)
}

// snapshot lets a node take snapshots, and adds what they hold.
func (c *cluster) snapshot(found released.Kinds, id string) {
	c.signal(id, syscall.SIGUSR1)
	time.Sleep(settle)
	for _, path := range must(filepath.Glob(filepath.Join(c.dir, id, "groups", "[1-9]*", "snapshots", "*", "state.bin"))) {
		check(found.AddSnapshot(must(os.ReadFile(path))))
	}
}

func (c *cluster) snapshotAll() {
	for _, node := range released.Nodes() {
		c.snapshot(released.Kinds{}, node)
	}
}

// snapshotMeta returns when all nodes have a snapshot of the meta group. No signal asks for that: its log must grow long.
func (c *cluster) snapshotMeta(ctx context.Context) {
	var writers sync.WaitGroup
	value := fmt.Sprint(must(c.client.Map(ctx)).Settings.MaxBytes)
	for range 4 {
		writers.Go(func() {
			for range 16384 / 4 {
				check(direct.Of(c.client).SetConfig(ctx, "max-bytes", value))
			}
		})
	}
	writers.Wait()
	for len(must(filepath.Glob(filepath.Join(c.dir, "*", "groups", "0.*", "snapshots", "*[0-9]")))) < len(c.nodes) {
		check(ctx.Err())
		time.Sleep(settle)
	}
}

// split divides one group.
func (c *cluster) split(ctx context.Context) {
	want := len(must(c.client.Map(ctx)).Groups) + 1
	check(direct.Of(c.client).Change(ctx, clusterop.SetGroups{Number: want}))
	for len(must(c.client.Map(ctx)).Groups) < want {
		time.Sleep(settle)
	}
	time.Sleep(2 * time.Second) // until each group has removed the other's records
}

// tear runs a transaction over n2 and n3 in steps. It calls prepared when n2 has prepared its part, and decided when n3 has committed, but
// n2 does not know yet.
func (c *cluster) tear(ctx context.Context, prefix string, prepared, decided func()) {
	home, other := prefix+c.tag(ctx, "n3"), prefix+c.tag(ctx, "n2")
	// A Redis transaction with keyspace events would first read from the stopped node.
	txn := fmt.Sprintf(`{"then":[{"set":{"key":%q,"value":"whole"}},{"set":{"key":%q,"value":"whole"}}]}`, home, other)
	request := c.request(ctx, http.MethodPost, "/-/transactions", txn, http.Header{"Content-Type": {"application/json"}})
	conn := must(net.Dial("tcp", request.Host))
	defer conn.Close()
	c.signal("n3", syscall.SIGSTOP)
	check(request.Write(conn))
	time.Sleep(settle)
	prepared()
	c.signal("n2", syscall.SIGSTOP)
	c.signal("n3", syscall.SIGCONT)
	time.Sleep(settle)
	decided()
	c.signal("n2", syscall.SIGCONT)
	time.Sleep(2 * time.Second) // until the transaction has ended
}

// request returns an HTTP request of the administrator to n1.
func (c *cluster) request(ctx context.Context, method, path, body string, header http.Header) *http.Request {
	r := must(http.NewRequestWithContext(ctx, method, "http://"+c.http+path, strings.NewReader(body)))
	r.Header = header
	r.SetBasicAuth(released.Admin, released.Secret)
	return r
}

// redisConn is a connection of a Redis client.
type redisConn struct {
	net.Conn
	answers *bufio.Reader
}

func (c *cluster) dial(id string) redisConn {
	conn := must(net.Dial("tcp", c.nodes[id].RESP))
	check(conn.SetDeadline(time.Now().Add(time.Minute)))
	r := redisConn{conn, bufio.NewReader(conn)}
	r.do("AUTH", released.Admin, released.Secret)
	return r
}

// do runs a command. It drops the answer, unless that is an error.
func (r redisConn) do(args ...string) {
	must(r.Write(redis.Command(args...)))
	if err := redis.Skip(r.answers); err != nil {
		panic(fmt.Sprintf("%.60q: %v", args, err))
	}
}
