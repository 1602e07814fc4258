package data

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// rowModel is a row of a database. Its value is a number that grows, and every fifth number stands for a deleted row.
type rowModel struct {
	committed   atomic.Int64
	invalidated atomic.Int64 // the highest value whose invalidation was acknowledged
}

func isDeletedRow(value int64) bool { return value%5 == 4 }

// longestLoad bounds the model's loaders. They ignore their context, as a careless one does.
const longestLoad = 400 * time.Millisecond

// cacheModel is a database, and processes that cache its rows.
type cacheModel struct {
	t       *testing.T
	cluster *simcluster.Cluster
	config  cache.Config
	rows    map[string]*rowModel
	keys    []string

	mu        sync.Mutex
	processes map[*client.Client]*cache.Cache[int64]
	clients   map[string][]*client.Client // by node; they end with it
	reads     atomic.Int64
}

// TestSimNoCallerGetsARowThatWasInvalidatedBeforeItCame, with six processes, evictions, failovers, partitions and splits.
func TestSimNoCallerGetsARowThatWasInvalidatedBeforeItCame(t *testing.T) {
	for seed := range suite.OrLong(4, 100) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { runCacheModel(t, c, uint64(seed)) })
		})
	}
}

func runCacheModel(t *testing.T, c *simcluster.Cluster, seed uint64) {
	m := &cacheModel{
		t: t, cluster: c, rows: map[string]*rowModel{}, processes: map[*client.Client]*cache.Cache[int64]{}, clients: map[string][]*client.Client{},
		config: cache.Config{Prefix: "row:", TTL: time.Hour, NotFoundTTL: time.Hour, OnError: func(error) {}},
	}
	if seed%2 == 1 {
		m.config.TTL = 200 * time.Millisecond
		m.config.Stale = time.Hour
		m.config.NotFoundTTL = 0
	}
	for i := range 8 {
		m.keys = append(m.keys, fmt.Sprint(i))
		m.rows[m.keys[i]] = new(rowModel)
	}
	c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}, op.Local)
	c.Do(clusterop.SetConfig{Name: "maxmemory-policy", Value: "allkeys-lru"}, op.Local)
	for _, node := range c.Init {
		m.startProcesses(node.ID)
	}
	stop := m.startWork(seed)
	random := rand.New(rand.NewPCG(seed, 999))
	down := ""
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(time.Duration(random.IntN(2500)) * time.Millisecond) {
		before := down
		down = c.NextFault(random, down)
		if before != "" {
			m.startProcesses(before)
		}
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	time.Sleep(3 * time.Second)
	stop()
	m.finish()
	time.Sleep(longestLoad) // a load whose callers have left may still run
}

func (m *cacheModel) startProcesses(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.clients[node] = nil
	for range 2 {
		cl := m.cluster.From(node)
		rows, err := cache.New[int64](m.t.Context(), cl, m.config)
		if err != nil {
			m.t.Fatal(err)
		}
		m.clients[node] = append(m.clients[node], cl)
		m.processes[cl] = rows
	}
}

func (m *cacheModel) anyProcess(random *rand.Rand) (*client.Client, *cache.Cache[int64]) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cl := m.clients[m.cluster.Init[random.IntN(len(m.cluster.Init))].ID][random.IntN(2)]
	return cl, m.processes[cl]
}

func (m *cacheModel) startWork(seed uint64) (stop func()) {
	var all sync.WaitGroup
	var stopped atomic.Bool
	workers := uint64(0)
	repeat := func(longestPause time.Duration, step func(random *rand.Rand)) {
		workers++
		random := rand.New(rand.NewPCG(seed, workers))
		all.Go(func() {
			for !stopped.Load() {
				step(random)
				time.Sleep(time.Duration(random.Int64N(int64(longestPause))))
			}
		})
	}
	for _, key := range m.keys {
		repeat(400*time.Millisecond, func(random *rand.Rand) { m.update(random, key) })
	}
	for range 24 {
		repeat(40*time.Millisecond, m.read)
	}
	repeat(200*time.Millisecond, func(random *rand.Rand) {
		cl, _ := m.anyProcess(random)
		_, _ = cl.Set(context.Background(), fmt.Sprint("filler:", random.Int()), make([]byte, 300<<10)) // it only evicts
	})
	return func() {
		stopped.Store(true)
		all.Wait()
	}
}

// update changes a row, and invalidates it in one of the ways that applications use.
func (m *cacheModel) update(random *rand.Rand, key string) {
	ctx := context.Background()
	row := m.rows[key]
	value := row.committed.Add(1)
	cl, rows := m.anyProcess(random)
	var err error
	switch random.IntN(4) {
	case 3:
		err = rows.Clear(ctx, key)
	case 0:
		err = rows.Delete(ctx, key)
	case 1:
		_, err = cl.Delete(ctx, "row:"+key)
	default:
		_, err = cl.Txn(ctx, client.Txn{Then: []client.Op{client.DeleteOp("row:" + key), client.SetOp(fmt.Sprint("log:", random.IntN(100)), nil)}})
	}
	if err == nil {
		row.invalidated.Store(value)
	}
}

func (m *cacheModel) read(random *rand.Rand) {
	_, rows := m.anyProcess(random)
	keys := []string{m.keys[random.IntN(len(m.keys))]}
	for random.IntN(3) == 0 {
		keys = append(keys, m.keys[random.IntN(len(m.keys))])
	}
	oldest := map[string]int64{}
	for _, key := range keys {
		oldest[key] = m.rows[key].invalidated.Load()
	}
	loadTime := longestLoad * time.Duration(random.IntN(20)*random.IntN(20)) / (20 * 20)
	got, err := rows.GetMany(context.Background(), keys, func(_ context.Context, keys []string) (map[string]int64, error) {
		values := map[string]int64{}
		for _, key := range keys {
			if value := m.rows[key].committed.Load(); !isDeletedRow(value) {
				values[key] = value
			}
		}
		time.Sleep(loadTime)
		return values, nil
	})
	if err != nil {
		m.t.Errorf("a read fails although the database works: %v", err)
		return
	}
	m.reads.Add(1)
	for _, key := range keys {
		value, found := got[key]
		nextDeleted := oldest[key] + 4 - oldest[key]%5
		switch {
		case found && value < oldest[key]:
			m.t.Errorf("row %s: a caller got the value %d after the invalidation for %d", key, value, oldest[key])
		case !found && nextDeleted > m.rows[key].committed.Load():
			m.t.Errorf("row %s: a caller got no row after the invalidation for %d", key, oldest[key])
		}
	}
}

// finish makes sure that the run has met all that it is about.
func (m *cacheModel) finish() {
	var sum cache.Stats
	for _, rows := range m.processes {
		rows.Close()
		s := rows.Stats()
		sum.Hits += s.Hits
		sum.Misses += s.Misses
		sum.Bypasses += s.Bypasses
		sum.Loads += s.Loads
	}
	var evicted uint64
	for _, node := range m.cluster.Statuses() {
		for _, replica := range node.Replicas {
			evicted += replica.Evicted
		}
	}
	m.t.Logf("%d reads, %d evictions, %+v", m.reads.Load(), evicted, sum)
	if sum.Hits < 100 || sum.Loads < 100 || sum.Misses <= sum.Loads || evicted == 0 {
		m.t.Error("the run has too few hits, loads, shared loads or evictions to prove anything")
	}
}
