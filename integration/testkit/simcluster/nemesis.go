package simcluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/shard"
)

// Nemesis does to a simulated cluster what networks, disks, clocks and people do.
// It alone starts and stops nodes.
type Nemesis struct {
	cluster  *Cluster
	Service  *Service
	Random   workload.Dice
	down     []string
	clocks   map[string]*atomic.Int64 // by node: ms by which its clock is ahead
	Agreed   bool                     // clocks do not jump
	outvotes bool                     // system clocks jump, and nodes compare them; otherwise nodes believe their clocks
	works    func(what string) error  // a disk that does
	Storms   sync.WaitGroup
	flaps    []func() // end the flapping of lines
	spoiled  bool     // a disk was wiped or damaged
	renewed  struct { // the replica that another one replaces
		node  string
		group uint64
	}
}

// NewNemesis makes disks take up to latency for each write.
func NewNemesis(c *Cluster, random workload.Dice, latency time.Duration) *Nemesis {
	draw := random.Uint64()
	n := &Nemesis{cluster: c, Random: random, clocks: map[string]*atomic.Int64{}, works: SlowDisk(draw, latency), outvotes: draw%2 == 0}
	n.Service = &Service{serving: map[string]*atomic.Pointer[shard.Node]{}, Tally: workload.NewTally()}
	for _, m := range c.Init {
		ahead := &atomic.Int64{}
		n.clocks[m.ID] = ahead
		c.Nodes[m.ID].Fault.Store(&n.works)
		if !n.outvotes {
			c.Nodes[m.ID].Clock = func() int64 { return time.Now().UnixMilli() + ahead.Load() }
		}
		n.Service.ids = append(n.Service.ids, m.ID)
		n.Service.serving[m.ID] = &atomic.Pointer[shard.Node]{}
	}
	return n
}

// Open lets callers find the nodes.
func (n *Nemesis) Open() {
	n.Service.cluster = n.cluster.ClusterMap()
	for id, s := range n.cluster.Nodes {
		n.Service.serving[id].Store(s.Node)
	}
}

// Strike does one thing. Most things are healed by the next.
func (n *Nemesis) Strike() {
	acts := []struct {
		kind string
		act  func()
	}{
		{"isolation", func() { n.cluster.Fabric.Isolate(n.Any()) }},
		{"isolated leader", func() { n.cluster.Fabric.Isolate(n.leader()) }},
		{"one-way cut", func() { n.pair(n.cluster.Fabric.CutOneWay) }},
		{"deaf node", func() { n.oneWay(n.Any(), false) }},
		{"mute node", func() { n.oneWay(n.Any(), true) }},
		{"bridge", func() { n.pair(n.cluster.Fabric.Cut) }},
		{"bad line", n.spoilLine},
		{"reset", func() { n.pair(n.cluster.Fabric.Reset) }},
		{"kill", func() { n.Kill(n.Any()) }},
		{"kill of the leader", func() { n.Kill(n.leader()) }},
		{"kill of all", n.killAll},
		{"transfer", n.storm},
		{"transfer by a deaf leader", n.deafTransfer},
		{"transfer by a deaf leader", n.deafTransfer}, // twice as often: nothing else makes two leaders
		{"clock jump", n.jump},
		{"full disk", func() { n.cluster.Nodes[n.Any()].Store.SetFull(errors.New("disk full")) }},
		{"failing disk", n.failDisk},
		{"split", func() { n.cluster.Divide(n.Any()) }},
		{"restore", func() { n.cluster.restoreInVain(n.Random.IntN(2) == 0) }},
		{"new replica", n.renew},
	}
	if n.Random.IntN(2) == 0 {
		n.Heal()
	}
	act := acts[n.Random.IntN(len(acts))]
	if n.Random.IntN(12) == 0 {
		n.spoilDisk()
		return
	}
	n.Service.Tally.Fault(act.kind)
	act.act()
}

// Heal ends all that is wrong, but for clocks.
func (n *Nemesis) Heal() {
	n.healLines()
	n.cluster.Fabric.HealAll()
	for _, s := range n.cluster.Nodes {
		s.Store.SetFull(nil)
		s.Fault.Store(&n.works)
	}
	for _, id := range n.down {
		n.cluster.Restart(id)
		n.Service.serving[id].Store(n.cluster.Nodes[id].Node)
	}
	n.down = nil
}

// end heals for good and waits for all that is under way.
func (n *Nemesis) end() {
	n.Heal()
	for _, ahead := range n.clocks {
		ahead.Store(0) // transactions over several groups need clocks that nearly agree
	}
	n.setSystemClocks(0)
	n.Storms.Wait()
}

func (n *Nemesis) Any() string { return n.Service.ids[n.Random.IntN(len(n.Service.ids))] }

// pair does something to two different nodes.
func (n *Nemesis) pair(act func(a, b string)) {
	if a, b := n.Any(), n.Any(); a != b {
		act(a, b)
	}
}

// oneWay cuts all that a node sends, or all that it is sent.
func (n *Nemesis) oneWay(node string, sends bool) {
	for _, other := range n.cluster.Without(node) {
		if sends {
			n.cluster.Fabric.CutOneWay(node, other)
		} else {
			n.cluster.Fabric.CutOneWay(other, node)
		}
	}
}

// leader returns the node that leads some group, or any.
func (n *Nemesis) leader() string {
	groups := n.Service.cluster.Groups
	if id := n.cluster.Leader(groups[n.Random.IntN(len(groups))].ID); id != "" {
		return id
	}
	return n.Any()
}

func (n *Nemesis) Kill(id string) {
	if n.cluster.Nodes[id].Node == nil {
		return
	}
	n.Service.serving[id].Store(nil)
	n.cluster.Halt(id)
	n.down = append(n.down, id)
}

func (n *Nemesis) killAll() {
	for _, id := range n.Service.ids {
		n.Kill(id)
	}
	n.Heal()
}

// renew lets a group get another replica on the same node, with all of its data. That happens once, since groups need the others meanwhile.
func (n *Nemesis) renew() {
	if n.renewed.node != "" || n.spoiled { // a node gets no second replacement for a replica that diverges
		return
	}
	n.Heal()
	n.renewed.node, n.renewed.group = n.Any(), n.Service.cluster.Groups[0].ID
	n.Kill(n.renewed.node)
	if err := n.cluster.Nodes[n.renewed.node].Store.Quarantine(n.renewed.group, "for this test"); err != nil {
		n.cluster.T.Error(err)
	}
	n.Heal()
}

// AwaitRenewed waits until the new replica is there.
func (n *Nemesis) AwaitRenewed() {
	if n.spoiled { // replicas may have moved since
		n.cluster.AwaitWhole()
		return
	}
	renewed := func() bool {
		role := n.cluster.ReplicaStatus(n.renewed.node, n.renewed.group).Role
		return role == "leader" || role == "follower"
	}
	if n.renewed.node != "" && !suite.ComesTrue(10*time.Minute, renewed) {
		n.cluster.T.Errorf("group %d gets no other replica on %s", n.renewed.group, n.renewed.node)
	}
}

// storm hands leaderships over, several at once.
func (n *Nemesis) storm() {
	for range 1 + n.Random.IntN(6) {
		group := n.Service.cluster.Groups[n.Random.IntN(len(n.Service.cluster.Groups))].ID
		at, to := n.Any(), n.Any()
		n.Storms.Go(func() { n.Service.ask(at, op.Request{Op: clusterop.Transfer{Group: group, To: to}}) })
	}
}

// deafTransfer has a leader hand over, and makes it deaf when its successor begins: so it
// does not hear of the new leader, and goes on for as long as its office lasts.
func (n *Nemesis) deafTransfer() {
	n.Heal()
	group := n.Service.cluster.Groups[n.Random.IntN(len(n.Service.cluster.Groups))].ID
	leader := n.cluster.Leader(group)
	if leader == "" {
		return
	}
	others := n.cluster.Without(leader)
	to := others[n.Random.IntN(len(others))]
	var begins sync.Once
	deafens := func(what string) error {
		if strings.HasPrefix(what, fmt.Sprintf("stable store of replica %d.", group)) {
			begins.Do(func() { n.oneWay(leader, false) })
		}
		return n.works(what)
	}
	n.cluster.Nodes[to].Fault.Store(&deafens)
	n.Storms.Go(func() { n.Service.ask(leader, op.Request{Op: clusterop.Transfer{Group: group, To: to}}) })
	time.Sleep(2 * time.Second)
}

// jump sets one node's clock anywhere near the others', or within half a minute.
func (n *Nemesis) jump() {
	if n.Agreed {
		return
	}
	if n.outvotes {
		n.stepSystemClocks()
		return
	}
	width := []int64{4_000, 60_000}[n.Random.IntN(2)] // ms
	n.clocks[n.Any()].Store(n.Random.Int64N(width) - width/2)
}

// failDisk makes the logs of one node fail. Its terms and votes can still be stored.
func (n *Nemesis) failDisk() {
	fails := func(what string) error {
		if strings.HasPrefix(what, "log of replica") {
			return errors.New("input/output error")
		}
		return nil
	}
	n.cluster.Nodes[n.Any()].Fault.Store(&fails)
}

// SlowDisk returns what makes each write take up to latency.
func SlowDisk(seed uint64, latency time.Duration) func(string) error {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	return func(string) error {
		if latency > 0 {
			mu.Lock()
			wait := random.Int64N(int64(latency))
			mu.Unlock()
			time.Sleep(time.Duration(wait))
		}
		return nil
	}
}

const Year = 365 * 24 * time.Hour

// stepSystemClocks makes one machine's clock wrong, or sets all clocks back.
func (n *Nemesis) stepSystemClocks() {
	by := []time.Duration{10 * time.Second, 2 * time.Hour, Year}[n.Random.IntN(3)]
	n.setSystemClocks(0)
	switch n.Random.IntN(3) {
	case 0:
		n.cluster.Nodes[n.Any()].Skew.Store(int64(by))
	case 1:
		n.cluster.Nodes[n.Any()].Skew.Store(int64(-by))
	default:
		n.setSystemClocks(-by)
	}
}

func (n *Nemesis) setSystemClocks(skew time.Duration) {
	for _, s := range n.cluster.Nodes {
		s.Skew.Store(int64(skew))
	}
}

// NextFault sometimes lets a group be divided, or begins a restore. It heals, then cuts a node off, one way or both, or kills one, or lets the
// dead one come back. It returns the node that is down, if one is.
func (c *Cluster) NextFault(random *rand.Rand, down string) string {
	c.Fabric.HealAll()
	victim := c.Init[random.IntN(len(c.Init))].ID
	other := c.Init[random.IntN(len(c.Init))].ID
	if random.IntN(5) == 0 {
		c.Divide(other)
	}
	if random.IntN(10) == 0 {
		c.restoreInVain(false) // a forgotten one keeps clients waiting for most of the test
	}
	switch {
	case down != "":
		c.Restart(down)
		return ""
	case random.IntN(4) == 0:
		c.Halt(victim)
		return victim
	case random.IntN(3) == 0:
		c.Fabric.Isolate(victim)
	case random.IntN(2) == 0 && victim != other:
		c.Fabric.CutOneWay(victim, other)
	case victim != other:
		c.Fabric.Reset(victim, other)
	}
	return ""
}

// Recover heals, and looks whether every group takes writes in time.
func (n *Nemesis) Recover(t *testing.T) {
	t.Helper()
	n.end()
	healed := time.Now()
	a := n.Service.Caller(n.Random.Rand)
	for _, g := range n.Service.cluster.Groups {
		o := op.Set{Key: workload.KeyOf(n.Service.cluster, g.ID), Value: []byte("well")}
		for _, out := a.Do(o, client.Local); out != workload.Done; _, out = a.Do(o, client.Local) {
			if time.Since(healed) > recovery {
				t.Fatalf("group %d takes no write within %v after all is healed", g.ID, recovery)
			}
		}
	}
}

// restoreInVain begins a restore and lets groups stop serving. Then it gives that up, or forgets it. No record changes, and it does not wait.
func (c *Cluster) restoreInVain(forgets bool) {
	go func() {
		begun, err := c.Try(clusterop.Restore{}, op.Local)
		if err != nil || begun.Err != nil {
			return
		}
		id := uint64(begun.Number)
		for slot := uint16(0); slot < op.Slots; slot += op.Slots / 8 {
			_, _ = c.Try(groupop.Refill{Restore: id, Adopt: groupop.Adopt{OnSlot: slot}}, op.Local)
			c.Suspend(id, slot)
		}
		if !forgets {
			_, _ = c.Try(clusterop.Restore{ID: id}, op.Local)
		}
	}()
}

// Suspend lets the group of a slot stop serving, from whatever node runs.
func (c *Cluster) Suspend(restore uint64, slot uint16) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, m := range c.Init {
		if inside := c.Nodes[m.ID].Inside.Load(); inside != nil {
			inside.DoPart(ctx, groupop.Suspend{Restore: restore, OnSlot: slot}, nil)
			return
		}
	}
}
