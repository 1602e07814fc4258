package redisclients

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// A fleet is a cluster as docs/production.md sets it up: each node is a ringraft server with TLS, a password and a Sentinel.

const (
	machines      = 5 // with or without a node
	rangeSize     = 5 // cluster ports of a machine
	firstPassword = "the-first-password"
)

// machine has the addresses of a node. A new node may take over the machine of a removed one.
type machine struct {
	native, peer, redis, sentinel, cluster string
	clusterRange                           []string // begins with cluster
	wrapper                                []string // runs a command there; nil: it is this machine
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address) // all addresses of tests have a port
	return host
}

func portOf(address string) string { return strings.TrimPrefix(address, hostOf(address)+":") }

// command returns a command that runs on the machine.
func (m machine) command(program string, args ...string) *exec.Cmd {
	all := slices.Concat(m.wrapper, []string{program}, args)
	return exec.Command(all[0], all[1:]...)
}

type fleetNode struct {
	machine
	id      string
	flags   []string // the same at each start
	process *process
}

type fleet struct {
	t       *testing.T
	dir     string
	program string   // for the next start of a node, and for commands
	flags   []string // of all nodes
	admin   login
	spare   []machine
	nodes   []*fleetNode
	lastID  int

	mode mode
}

func startFleet(t *testing.T, program string, size int, flags ...string) *fleet {
	f := newFleet(t, program, flags...)
	f.form(size)
	return f
}

func newFleet(t *testing.T, program string, flags ...string) *fleet {
	f := &fleet{t: t, dir: t.TempDir(), program: program, flags: flags, spare: reserveMachines(t), mode: sentinelMode}
	f.run("cert", "ca")
	f.run("cert", "user", "operator")
	caFile := filepath.Join(f.dir, "certs", "ca.crt")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(readFile(t, caFile))
	f.admin = login{user: "default", password: firstPassword, caFile: caFile, tls: &tls.Config{RootCAs: roots}}
	return f
}

// form starts a cluster of so many nodes, including those that are prepared.
func (f *fleet) form(size int) {
	for len(f.nodes) < size {
		f.newNode()
	}
	var members []string
	for _, n := range f.nodes {
		members = append(members, n.id+"="+n.peer)
	}
	for _, n := range f.nodes {
		n.flags = append(n.flags, "--init", strings.Join(members, ","))
		f.start(n)
	}
	f.awaitHealth()
}

// reserveMachines returns addresses that stay free while a node is down.
func reserveMachines(t *testing.T) (all []machine) {
	next := cluster.ReservePorts(t).NextAddress
	for range machines {
		m := machine{native: next(), peer: next(), redis: next(), sentinel: next()}
		for range rangeSize {
			m.clusterRange = append(m.clusterRange, next())
		}
		m.cluster = m.clusterRange[0]
		all = append(all, m)
	}
	return all
}

// newNode prepares a node on a spare machine.
func (f *fleet) newNode() *fleetNode {
	f.lastID++
	n := &fleetNode{machine: f.spare[0], id: fmt.Sprint("n", f.lastID)}
	f.spare = f.spare[1:]
	f.run("cert", "node", n.id, hostOf(n.native))
	n.flags = append([]string{
		"--id", n.id, "--data", n.id, "--certs", "certs/node-" + n.id, "--requirepass", firstPassword,
		"--native", n.native, "--peer", n.peer, "--resp", n.redis,
	}, f.flags...)
	switch f.mode {
	case portMode:
		n.flags = append(n.flags, "--resp-cluster", n.cluster)
	case rangeMode:
		n.flags = append(n.flags, "--resp-cluster", n.cluster+"-"+portOf(n.clusterRange[rangeSize-1]))
	case sentinelMode:
		n.flags = append(n.flags, "--sentinel", n.sentinel)
	}
	f.nodes = append(f.nodes, n)
	return n
}

func (f *fleet) start(n *fleetNode) {
	p := startProcess(f.t, f.commandOn(n.machine, append([]string{"server"}, n.flags...)))
	n.process = p
	f.t.Cleanup(func() {
		if f.t.Failed() && n.process == p {
			f.t.Logf("log of %s:\n%s", n.id, cluster.Tail(p.text()))
		}
	})
}

func (f *fleet) command(args []string) *exec.Cmd { return f.commandOn(machine{}, args) }

func (f *fleet) commandOn(m machine, args []string) *exec.Cmd {
	cmd := m.command(f.program, args...)
	cmd.Dir = f.dir
	cmd.Env = cluster.Env()
	return cmd
}

// try runs the command line as the administrator.
func (f *fleet) try(args ...string) error {
	_, err := f.output(args...)
	return err
}

// output is try, and returns what the command has printed.
func (f *fleet) output(args ...string) (string, error) {
	var endpoints []string
	for _, n := range f.nodes {
		endpoints = append(endpoints, n.native)
	}
	cmd := f.command(args)
	cmd.Env = append(cmd.Env, "RINGRAFT_ENDPOINTS="+strings.Join(endpoints, ","), "RINGRAFT_TIMEOUT=30s",
		"RINGRAFT_CERTS=certs/user-operator", "RINGRAFT_USER="+f.admin.user, "RINGRAFT_SECRET="+f.admin.password)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("ringraft %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (f *fleet) run(args ...string) {
	f.t.Helper()
	if err := f.try(args...); err != nil {
		f.t.Fatal(err)
	}
}

// connect returns a client of a node. The caller closes it.
func (n *fleetNode) connect(l login) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: n.redis, Username: l.user, Password: l.password, TLSConfig: l.tls, ReadTimeout: patience})
}

// do sends a command to a node as the administrator.
func (f *fleet) do(n *fleetNode, args ...any) *redis.Cmd {
	c := n.connect(f.admin)
	defer c.Close()
	return c.Do(f.t.Context(), args...)
}

// awaitHealth waits until all nodes serve, and any one of them may stop.
func (f *fleet) awaitHealth() {
	f.t.Helper()
	eventually(f.t, "the cluster is healthy", func() error {
		for _, n := range f.nodes {
			n.process.mustRun()
			if err := f.do(n, "EXISTS", "key").Err(); err != nil {
				return fmt.Errorf("%s: %w", n.id, err)
			}
		}
		return f.try("cluster", "health")
	})
}

func (f *fleet) master() (master *fleetNode) {
	f.t.Helper()
	c := redis.NewSentinelClient(&redis.Options{Addr: f.nodes[0].sentinel, TLSConfig: f.admin.tls})
	defer c.Close()
	eventually(f.t, "the Sentinel names a node", func() error {
		address, err := c.GetMasterAddrByName(f.t.Context(), "mymaster").Result()
		i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n.redis == strings.Join(address, ":") })
		if i < 0 {
			return fmt.Errorf("it replies %q, %v", address, err)
		}
		master = f.nodes[i]
		return nil
	})
	if slices.Contains(master.flags, "--witness") {
		f.t.Fatalf("the Sentinel names the witness %s", master.id)
	}
	return master
}

// sentinels includes the spare machines, since some clients never learn of further Sentinels.
func (f *fleet) sentinels() (all []string) {
	for _, n := range f.nodes {
		all = append(all, n.sentinel)
	}
	for _, m := range f.spare {
		all = append(all, m.sentinel)
	}
	return all
}
