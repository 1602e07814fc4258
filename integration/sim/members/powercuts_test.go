package members

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// absent stands for a key without a value.
const absent = ""

// cachedKey is what the only writer of a key knows of it.
type cachedKey struct {
	name    string
	latest  string    // that was acknowledged or read
	since   time.Time // when its write began
	version uint64    // the highest that was seen
	unknown []unknownWrite
	spanned bool // a transaction over several groups has been sent for it
}

// unknownWrite may take effect at any time, once.
type unknownWrite struct {
	value string
	begun time.Time
}

// miss is a read that only a reset explains.
type miss struct {
	key      cachedKey
	answered time.Time
}

// cacheUser writes and reads its own keys, at any node.
type cacheUser struct {
	cluster *simcluster.Cluster
	random  *rand.Rand
	keys    []*cachedKey
	writes  int
	hits    int
	misses  []miss
}

func (u *cacheUser) step() {
	at := u.cluster.FromAny(u.random)
	if at == nil {
		return
	}
	ctx := u.cluster.T.Context()
	u.random.Shuffle(len(u.keys), func(i, j int) { u.keys[i], u.keys[j] = u.keys[j], u.keys[i] })
	key := u.keys[0]
	u.writes++
	value := fmt.Sprint(u.writes)
	begun := time.Now()
	switch u.random.IntN(10) {
	case 0:
		version, err := at.Set(ctx, key.name, []byte(value))
		key.noteWrite(value, begun, err)
		if err == nil && version <= key.version {
			u.cluster.T.Errorf("%s gets version %d after %d", key.name, version, key.version)
		}
		key.version = max(key.version, version)
	case 1:
		_, err := at.Delete(ctx, key.name)
		key.noteWrite(absent, begun, err)
	case 2, 3:
		var txn client.Txn
		for _, key := range u.keys[:3] {
			txn.Then = append(txn.Then, client.SetOp(key.name, []byte(value)))
		}
		_, err := at.Txn(ctx, txn)
		for _, key := range u.keys[:3] {
			key.spanned = true
			key.noteWrite(value, begun, err)
		}
	default:
		u.read(at, key)
	}
}

func (k *cachedKey) noteWrite(value string, begun time.Time, err error) {
	switch {
	case err == nil:
		k.latest = value
		k.since = begun
	case !errors.Is(err, client.ErrUnavailable):
		k.unknown = append(k.unknown, unknownWrite{value, begun})
	}
}

func (u *cacheUser) read(at *client.Client, key *cachedKey) {
	got, err := at.Get(u.cluster.T.Context(), key.name)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return
	}
	value := string(got.Bytes)
	key.version = max(key.version, got.Version)
	late := slices.IndexFunc(key.unknown, func(w unknownWrite) bool { return w.value == value })
	switch {
	case value == key.latest:
		u.hits++
	case late >= 0:
		key.since = key.unknown[late].begun
		key.unknown = slices.Delete(key.unknown, late, late+1)
	case value == absent:
		u.misses = append(u.misses, miss{*key, time.Now()})
	default:
		u.cluster.T.Errorf("%s is %q; the latest value is %q, and unknown are %v", key.name, value, key.latest, key.unknown)
	}
	key.latest = value
}

// explains reports whether a reset can have taken a key: one of its group, or one that has taken the decision of a transaction.
func explains(m placement.Map, reset placement.Event, x miss) bool {
	at := time.UnixMilli(reset.Time)
	if at.After(x.answered) {
		return false
	}
	own := m.Groups.Descends(m.GroupOf(m.SlotOf([]byte(x.key.name))), reset.Group) && !at.Before(x.key.since.Truncate(time.Millisecond))
	return own || x.key.spanned && at.After(x.key.since.Add(-op.TxnLateness*time.Millisecond))
}

// powerGrid starts and stops the nodes of a simulation.
type powerGrid struct {
	cluster *simcluster.Cluster
	random  *rand.Rand
	cuts    bool // otherwise nodes only stop, so no group may be reset
	leaving string
}

func (g *powerGrid) some() (ids []string) {
	for _, i := range g.random.Perm(len(g.cluster.Init))[:1+g.random.IntN(len(g.cluster.Init))] {
		ids = append(ids, g.cluster.Init[i].ID)
	}
	return ids
}

func (g *powerGrid) strike() {
	c := g.cluster
	chosen := g.some()
	switch dice := g.random.IntN(10); {
	case dice < 3 && g.cuts:
		c.CutPower(chosen...)
	case dice < 4 && c.Nodes[chosen[0]].Node != nil:
		c.Halt(chosen[0])
	case dice < 6:
		for _, a := range chosen {
			for _, b := range c.Without(a) {
				if !slices.Contains(chosen, b) {
					c.Fabric.Cut(a, b)
				}
			}
		}
	case dice < 8:
		c.Divide(chosen[0])
	default:
		g.moveReplicas(chosen[0])
	}
}

// moveReplicas lets a node leave, or takes that back, which aborts its moves. Three nodes refuse it.
func (g *powerGrid) moveReplicas(id string) {
	change := clusterop.SetNode{Node: g.leaving, State: "member"}
	if g.leaving == "" {
		change = clusterop.SetNode{Node: id, State: "leaving"}
	}
	res, err := g.cluster.Try(change, op.Local)
	switch {
	case change.State == "leaving":
		g.leaving = id
	case err == nil && res.Err == nil:
		g.leaving = ""
	}
}

// heal starts all nodes, or only some.
func (g *powerGrid) heal(all bool) {
	g.cluster.Fabric.HealAll()
	for _, m := range g.cluster.Init {
		if g.cluster.Nodes[m.ID].Node == nil && (all || g.random.IntN(4) > 0) {
			g.cluster.Restart(m.ID)
		}
	}
}

// TestSimPowerCutsLeaveTheLatestValueOrAMiss, beside partitions, moves, splits and transactions over groups. Only a reported reset explains
// a miss. Every third seed has no power cuts, and so no resets.
func TestSimPowerCutsLeaveTheLatestValueOrAMiss(t *testing.T) {
	for seed := range uint64(suite.OrLong(6, 120)) {
		nodes := 3 + 3*int(seed%2)
		t.Run(fmt.Sprintf("seed %d, %d nodes", seed, nodes), func(t *testing.T) {
			runCache(t, nodes, 0, nodes/2+1, func(_ *testing.T, c *simcluster.Cluster) {
				c.SlowDisks(seed)
				useThroughPowerCuts(&powerGrid{cluster: c, random: rand.New(rand.NewPCG(seed, 0)), cuts: seed%3 != 2}, seed)
			})
		})
	}
}

func useThroughPowerCuts(grid *powerGrid, seed uint64) {
	c := grid.cluster
	stop := make(chan struct{})
	var running sync.WaitGroup
	users := make([]*cacheUser, 4)
	for i := range users {
		u := &cacheUser{cluster: c, random: rand.New(rand.NewPCG(seed, uint64(1+i)))}
		for k := range 6 {
			u.keys = append(u.keys, &cachedKey{name: fmt.Sprint("user", i, ":", k)})
		}
		users[i] = u
		running.Go(func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(time.Duration(u.random.IntN(150)) * time.Millisecond):
					u.step()
				}
			}
		})
	}
	for range 16 {
		grid.strike()
		time.Sleep(time.Duration(grid.random.IntN(4000)) * time.Millisecond)
		if grid.random.IntN(4) > 0 {
			grid.heal(false)
			time.Sleep(time.Duration(grid.random.IntN(8000)) * time.Millisecond)
		}
	}
	grid.heal(true)
	c.WaitReady()
	close(stop)
	running.Wait()
	checkMisses(grid, users)
}

func checkMisses(grid *powerGrid, users []*cacheUser) {
	c := grid.cluster
	time.Sleep(resetTime)
	for _, u := range users {
		for _, key := range u.keys {
			u.read(c.From("n1"), key)
		}
	}
	m := c.ClusterMap()
	resets := c.Resets("n1")
	hits, misses := 0, 0
	for _, u := range users {
		hits += u.hits
		misses += len(u.misses)
		for _, x := range u.misses {
			if !slices.ContainsFunc(resets, func(reset placement.Event) bool { return explains(m, reset, x) }) {
				c.T.Errorf("%s has lost %q of %v by %v; the resets are %+v", x.key.name, x.key.latest, x.key.since, x.answered, resets)
			}
		}
	}
	c.T.Logf("%d resets, %d groups, %d reads as expected, %d lost keys", len(resets), len(m.Groups), hits, misses)
	if hits < 100 || !grid.cuts && len(resets) > 0 {
		c.T.Errorf("%d reads as expected; the resets are %v", hits, resets)
	}
	c.Settle("at rest", func(m placement.Map) bool {
		return !slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Change != nil })
	})
	for _, g := range c.ClusterMap().Groups {
		c.CheckDigestsAt(g.ID, votersOf(c, g.ID))
	}
}
