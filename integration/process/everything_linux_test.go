package process

// The other tests give each feature a cluster of its own. This one looks for what goes wrong between
// features, faults and operations. It is the main part of a soak, see docs/internals/testing.md.

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/transport/certs"
)

// TestEverythingAtOnce uses all features on one cluster of four nodes, with TLS and users. Meanwhile
// the nemesis does all that it can do to processes, and an operator changes the cluster.
func TestEverythingAtOnce(t *testing.T) {
	t.Parallel()
	suite.OnlyLong(t, "each feature has a test of its own")
	o := startOperatedCluster(t)
	c, n := o.cluster, o.nemesis
	c.Thinking, n.relief = 200*time.Millisecond, 2*time.Second
	cfg := client.Config{TLS: o.app, Dial: behind(n.weather())}
	n.acts = slices.Concat(n.acts, o.wire.acts(n), o.acts(), n.slowMachines())
	n.before = o.operate
	loads := workload.All()
	loads["cached values"] = workload.CachedValues()
	n.use([]feature{
		{activities: []activity{{1, o.backUp}}, healed: o.finish}, causalBackups(c),
		fencedLocks(c, 8), reservations(c), rateLimits(c), boundedCounters(c, 1), watches(c), nearCaches(c, 2),
		jobQueues(c, 2), outboxes(c, 2), sagas(c, 1),
		logins(c), freshReads(c, 1), scripts(c, "{one}h", "{one}z", 1), scripts(c, "a", "b", 1), poppedJobs(c),
		idempotentRequests(c), semaphores(c), inboxes(c), hotReads(c), scans(c), streams(c), channels(c), loadedValues(c),
		journals(c), evictedHashes(o), impatientWriters(c, longestTransit),
	}, loads, cfg)
}

// Exit codes of the command line.
const (
	exitUnavailable = 5
	exitUnknown     = 6
)

// operator does to a cluster what people do: changes that take a while, and repairs.
type operator struct {
	cluster   *livecluster.Cluster
	nemesis   *liveNemesis
	wire      *wire
	authority issuer.Issuer
	app       *tls.Config // of a user who is no administrator
	began     time.Time
	leaving   *livecluster.Node // is being drained, or nil
}

func startOperatedCluster(t *testing.T) *operator {
	c := livecluster.New(t, 4)
	o := &operator{cluster: c, wire: newWire(t, len(c.Nodes)), authority: issuer.New(t), began: time.Now()}
	t.Cleanup(c.End) // before the namespaces go
	o.wire.attach(c, "--groups", "2", "--compress")
	c.Admin, c.TLS = o.user("ops")
	_, o.app = o.user("app")
	mountDisk(c.Nodes[0], 1024)
	for _, node := range c.Nodes {
		node.TLS = o.app
		node.Args = append(node.Args, "--http", node.HTTP, "--certs", o.certificate(node))
		node.Start()
	}
	c.Connect()
	o.must("user", "add", "ops", "--may", "admin")
	o.must("user", "add", "app", "--writes", "*", "--may", "scan,script,protect")
	o.nemesis = newLiveNemesis(c)
	return o
}

func (o *operator) user(name string) (dir string, cfg *tls.Config) {
	dir = o.authority.Issue(certs.Name{User: name}, 48*time.Hour)
	cfg, err := client.LoadCerts(dir, nil)
	if err != nil {
		o.cluster.T.Fatal(err)
	}
	return dir, cfg
}

func (o *operator) certificate(node *livecluster.Node) (dir string) {
	host, _, _ := strings.Cut(node.Native, ":")
	return o.authority.Issue(certs.Name{Node: node.ID}, 90*24*time.Hour, host)
}

// must runs a command until it succeeds.
func (o *operator) must(args ...string) {
	o.cluster.T.Helper()
	suite.Eventually(o.cluster.T, "ringraft "+strings.Join(args, " "), func() error {
		if _, said, code := o.cluster.CommandLine().Run(nil, args...); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, said)
		}
		return nil
	})
}

// operate sometimes begins a change of the cluster, and does not wait for it. So the next fault hits the change.
func (o *operator) operate() {
	const mostGroups = 10
	n, random := o.nemesis, o.nemesis.random
	either := func(values ...string) string { return values[random.IntN(len(values))] }
	groups := len(o.cluster.ClusterMap().Groups)
	switch dice := random.IntN(12); {
	case groups < mostGroups && time.Since(o.began) > max(*suite.SoakFlag, 4*time.Minute)*time.Duration(groups-1)/mostGroups:
		n.tally.Event("split")
		o.must("cluster", "groups", fmt.Sprint(groups+1), "--no-wait")
	case dice < 2 && o.leaving != nil:
		o.undrain()
	case dice < 2:
		o.leaving = n.some(1)[0]
		n.tally.Event("drain")
		o.must("cluster", "drain", o.leaving.ID, "--no-wait")
	case dice == 2:
		n.tally.Event("snapshot")
		n.some(1)[0].Signal(syscall.SIGUSR1)
	case dice == 3:
		n.tally.Event("setting")
		o.must("cluster", "config", "set", "read-leases", either("on", "on", "off"))
		o.must("cluster", "config", "set", "eviction", either("lru", "s3-fifo"))
		o.must("cluster", "config", "set", "compress", either("on", "on", "off"))
	case dice == 4:
		n.tally.Event("hot key")
		o.must("hotkeys", either("pin", "pin", "unpin"), hotKey)
	}
	_ = think(o.cluster.T.Context(), time.Second)
}

func (o *operator) undrain() {
	if o.leaving != nil {
		o.nemesis.tally.Event("undrain")
		o.must("cluster", "undrain", o.leaving.ID)
		o.leaving = nil
	}
}

// finish waits until all changes are done. After that, one node may lose its data.
func (o *operator) finish() {
	o.undrain()
	o.must("cluster", "watch", "--until-settled")
}

// acts are the faults that need an operator afterwards, and those that an operator causes.
func (o *operator) acts() []liveAct {
	c, n := o.cluster, o.nemesis
	return []liveAct{
		{"restart", func() {
			node := n.leader()
			node.Stop()
			n.later(node.Start)
		}},
		{"full disk", func() {
			fillDisk(c.Nodes[0], 32)
			node := c.Nodes[0]
			n.later(func() { freeDisk(node) })
		}},
		{"power cut", func() {
			o.finish()
			setDurability(c, "os")
			n.later(func() { o.must("cluster", "config", "set", "durability", "disk") })
			n.cutPower(n.leader())
		}},
		{"lost disk", func() {
			o.finish()
			node := n.leader()
			node.Kill()
			o.must("cluster", "replace", node.ID, "--no-wait")
			n.later(func() { o.rejoin(node) })
		}},
		{"removed node", func() {
			o.finish()
			node := n.leader()
			o.must("cluster", "drain", node.ID)
			o.remove(node)
			n.later(func() { o.rejoin(node) })
		}},
	}
}

// remove takes a drained node out of the cluster, and waits until its process ends. A command with an unknown outcome may have done that.
func (o *operator) remove(node *livecluster.Node) {
	c, possible := o.cluster, false
	suite.Eventually(c.T, node.ID+" is removed", func() error {
		_, said, code := c.CommandLine().Run(nil, "cluster", "remove", node.ID)
		possible = possible || code == 0 || code == exitUnknown
		if _, member := c.ClusterMap().Node(node.ID); member {
			return fmt.Errorf("exit code %d: %s", code, said)
		}
		return nil
	})
	if !possible {
		c.T.Errorf("%s is removed, and all commands said that nothing happened", node.ID)
	}
	node.Wait()
}

// rejoin starts a node with an empty data directory and a new certificate, and waits until it has its replicas.
func (o *operator) rejoin(node *livecluster.Node) {
	c, before := o.cluster, o.cluster.ClusterMap()
	files, _ := filepath.Glob(filepath.Join(node.Data, "*")) // the directory can be a mount point
	for _, file := range files {
		if err := os.RemoveAll(file); err != nil {
			c.T.Fatal(err)
		}
	}
	if i := slices.Index(node.Args, "--init"); i >= 0 {
		node.Args[i], node.Args[i+1] = "--join", c.Others(node)[0].Peer
	}
	node.Args[slices.Index(node.Args, "--certs")+1] = o.certificate(node)
	node.Start()
	suite.Eventually(c.T, node.ID+" joins", func() error {
		if now, _ := c.ClusterMap().Node(node.ID); now.Joined <= before.Epoch {
			return fmt.Errorf("the map has %+v", now)
		}
		return nil
	})
	o.finish()
}

// backUp saves the cluster. A fault may prevent that, but a backup that was made must be whole.
func (o *operator) backUp(ctx context.Context, _ *client.Client, _ *rand.Rand) {
	if think(ctx, time.Minute) != nil {
		return
	}
	ringraft, file := o.cluster.CommandLine(), filepath.Join(o.cluster.T.TempDir(), "backup")
	defer os.RemoveAll(filepath.Dir(file))
	_, said, code := ringraft.Run(nil, "snapshot", "save", file)
	if code == exitUnavailable {
		return
	}
	if code == 0 {
		o.nemesis.tally.Event("backup")
		_, said, code = ringraft.Run(nil, "snapshot", "verify", file)
	}
	if code != 0 && ctx.Err() == nil {
		o.cluster.T.Errorf("backup: exit code %d: %s", code, said)
	}
}
