package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// ensemble is a group of replicas on n1, n2 and so on, in fake time.
type ensemble struct {
	t        *testing.T
	nodes    []string
	fabric   *peer.Fabric
	members  Members
	staging  staging
	open     map[string]func() (closingStore, error)
	stores   map[string]closingStore // of those that run
	disks    map[string]*testDisk
	networks map[string]*peer.Network
	hosts    map[string]*Host
	replicas map[string]*Replica
	running  sync.Map // the hosts by node, for calls from other goroutines
}

// staging is what an ensemble's replicas have in common.
type staging struct {
	wrap          func(raft.Transport) raft.Transport // nil leaves transports as they are
	machine       func(node string) Machine           // makes one for a replica that starts
	snapshotAfter uint64
	stateBytes    int64           // that the machines claim to have
	log           storage.LogKind // on disk; "" is memory
}

// blank is a command that changes nothing but a tally.
func blank() []byte { return nil }

// tally counts the commands that it is given.
type tally struct{ commands uint64 }

func (c *tally) Apply([]byte) any { c.commands++; return c.commands }
func (c *tally) Encode() []byte   { return binary.BigEndian.AppendUint64(nil, c.commands) }

func (c *tally) Decode(encoded []byte) (func(), error) {
	if len(encoded) != 8 {
		return nil, errors.New("a tally has 8 bytes")
	}
	return func() { c.commands = binary.BigEndian.Uint64(encoded) }, nil
}

// membersOn returns voters of the first generation on these nodes.
func membersOn(nodes ...string) (m Members) {
	for _, node := range nodes {
		m.Voters = append(m.Voters, placement.Replica{Node: node, Generation: 1})
	}
	return m
}

const testHeartbeat = 500 * time.Millisecond

// newTestHost returns a host on a network. Other nodes' hosts confirm all and hear no reports.
func newTestHost(t testing.TB, node string, store Store, network Network, snapshotAfter uint64) *Host {
	h := NewHost(HostConfig{
		Node: node, Store: store, Log: slog.New(slog.DiscardHandler),
		Heartbeat: testHeartbeat, SnapshotAfter: snapshotAfter, SnapshotInterval: 30 * time.Second,
		MoveRate:  func() int64 { return 1 << 20 },
		Member:    func(string) bool { return true },
		Preferred: func(uint64) []string { return nil },
		Leaving:   func() bool { return false },
		Confirm: func(_ context.Context, _ string, claims []Claim) []bool {
			return slices.Repeat([]bool{true}, len(claims))
		},
		Lease:     func(context.Context, string, []Claim) []uint64 { return nil },
		Confirmed: func(context.Context, string, uint64, uint64) (time.Duration, string, bool) { return 0, "", false },
		Recall:    func(context.Context, string, uint64, uint64) bool { return false },
		Report:    func(context.Context, string, []byte) error { return nil },
	})
	h.network = network
	h.work.Start(h.checkTimeouts)
	t.Cleanup(h.stop)
	return h
}

// closingStore is storage.Dir or storage.Memory, whose content outlives Close.
type closingStore interface {
	Store
	Close() error
}

// newTrio starts three replicas that count commands.
func newTrio(t *testing.T, wrap func(raft.Transport) raft.Transport) *ensemble {
	t.Helper()
	return newEnsemble(t, 3, staging{
		wrap: wrap, machine: func(string) Machine { return SmallMachine(new(tally)) }, snapshotAfter: 1 << 20,
	})
}

func newEnsemble(t *testing.T, size int, s staging) *ensemble {
	t.Helper()
	g := &ensemble{
		t: t, fabric: peer.NewFabric(), staging: s,
		open: map[string]func() (closingStore, error){}, stores: map[string]closingStore{}, disks: map[string]*testDisk{}, networks: map[string]*peer.Network{}, hosts: map[string]*Host{}, replicas: map[string]*Replica{},
	}
	for i := range size {
		g.nodes = append(g.nodes, fmt.Sprintf("n%d", i+1))
	}
	g.members = membersOn(g.nodes...)
	for _, id := range g.nodes {
		g.join(id)
	}
	return g
}

// join starts a replica for the first time. If it is none of the first members, the leader must admit it.
func (g *ensemble) join(id string) {
	g.t.Helper()
	g.disks[id] = new(testDisk)
	g.open[id] = g.storeOf(id)
	g.start(id)
}

// storeOf returns what opens a node's store.
func (g *ensemble) storeOf(id string) func() (closingStore, error) {
	g.t.Helper()
	disk, cfg := g.disks[id], storage.Config{Node: id, Log: g.staging.log, StallAfter: time.Hour}
	if cfg.Log != "" {
		path := filepath.Join(g.t.TempDir(), id)
		return func() (closingStore, error) {
			dir, err := storage.Open(path, cfg)
			return testDir{dir, disk}, err
		}
	}
	memory, err := storage.NewMemory(cfg, disk.write)
	if err != nil {
		g.t.Fatal(err)
	}
	return func() (closingStore, error) { return memory, nil }
}

func (g *ensemble) start(id string) {
	g.t.Helper()
	store, err := g.open[id]()
	if err != nil {
		g.t.Fatal(err)
	}
	net, err := g.fabric.Network(peer.Config{Self: peer.Identity{Cluster: "c", Node: id, Incarnation: id}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		g.t.Fatal(err)
	}
	h := newTestHost(g.t, id, store, wrappedNetwork{net, g.staging.wrap}, g.staging.snapshotAfter)
	h.cfg.LogStatus = g.logStatus
	c := Config{Group: 1, Generation: 1, Members: g.members, Joining: !slices.Contains(g.members.Voters, membersOn(id).Voters[0]), Machine: g.staging.machine(id), Blank: blank}
	if g.staging.stateBytes > 0 {
		c.StateBytes = func() int64 { return g.staging.stateBytes }
	}
	r, err := h.Open(c)
	if err != nil {
		g.t.Fatal(errors.Join(err, net.Close(), store.Close()))
	}
	g.stores[id], g.networks[id], g.hosts[id], g.replicas[id] = store, net, h, r
	g.running.Store(id, h)
}

// logStatus is a call to another host, which takes a millisecond each way.
func (g *ensemble) logStatus(_ context.Context, node string, group uint64) LogStatus {
	host, runs := g.running.Load(node)
	if !runs {
		return LogStatus{}
	}
	time.Sleep(time.Millisecond)
	defer time.Sleep(time.Millisecond)
	return host.(*Host).LogStatus(group)
}

func (g *ensemble) stop(id string) {
	g.t.Helper()
	g.running.Delete(id)
	if err := g.replicas[id].Close(); err != nil {
		g.t.Error(err)
	}
	if err := errors.Join(g.networks[id].Close(), g.stores[id].Close()); err != nil {
		g.t.Error(err)
	}
	g.hosts[id].stop()
	delete(g.replicas, id)
}

func (g *ensemble) close() {
	for id := range g.replicas {
		g.stop(id)
	}
}

// leader waits for a leader, and for all others to follow one. All replicas must be running.
func (g *ensemble) leader() (leader *Replica, followers []*Replica) {
	g.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
		leader, followers = nil, nil
		for _, id := range g.nodes {
			r := g.replicas[id]
			switch node := r.Leader(); {
			case r.Leads():
				leader = r
			case node != "" && r.raft.State() == raft.Follower: // a candidate can know a leader, but takes no handover
				followers = append(followers, r)
			}
		}
		if leader != nil && len(followers) == len(g.nodes)-1 {
			return leader, followers
		}
	}
	g.t.Fatal("the group has no leader that all know")
	return nil, nil
}

// testDisk decides what becomes of writes to a node's logs. One goroutine tells it.
type testDisk struct {
	log    atomic.Pointer[func() error]
	turned chan struct{} // closed when writes that are delayed are to be looked at again; nil if none are
}

// onLog has do called before each write to a log, which fails if do does; nil ends that.
func (d *testDisk) onLog(do func() error) {
	if do == nil {
		d.log.Store(nil)
	} else {
		d.log.Store(&do)
	}
	if d.turned != nil {
		close(d.turned)
		d.turned = nil
	}
}

// delay has each write to a log take so long. Once something else is to be done with writes,
// that is done with those under way too.
func (d *testDisk) delay(long time.Duration) {
	turned := make(chan struct{})
	d.onLog(func() error {
		select {
		case <-time.After(long):
			return nil
		case <-turned:
			return d.write("log")
		}
	})
	d.turned = turned
}

func (d *testDisk) write(what string) error {
	if do := d.log.Load(); do != nil && strings.HasPrefix(what, "log") {
		return (*do)()
	}
	return nil
}

// testDir is a data directory whose logs are written as a testDisk says.
type testDir struct {
	*storage.Dir
	disk *testDisk
}

// OpenReplica opens a replica's files.
func (d testDir) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := d.Dir.OpenReplica(group, generation)
	if err == nil {
		r.Logs = testLogs{r.Logs, d.disk}
	}
	return r, err
}

// testLogs asks a testDisk before it writes.
type testLogs struct {
	raft.LogStore
	disk *testDisk
}

func (l testLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l testLogs) StoreLogs(entries []*raft.Log) error {
	if err := l.disk.write("log"); err != nil {
		return err
	}
	return l.LogStore.StoreLogs(entries)
}

func (l testLogs) DeleteRange(from, to uint64) error {
	if err := l.disk.write("log"); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(from, to)
}

// wrappedNetwork has replicas use transports of its own.
type wrappedNetwork struct {
	*peer.Network
	wrap func(raft.Transport) raft.Transport
}

func (p wrappedNetwork) Transport(id raft.ServerID, check func(string, any) error) Transport {
	t := p.Network.Transport(id, check)
	if p.wrap == nil {
		return t
	}
	type otherMethods struct{ Transport }
	return struct {
		raft.Transport
		otherMethods
	}{p.wrap(t), otherMethods{t}}
}
