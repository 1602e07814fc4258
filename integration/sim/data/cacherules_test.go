package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/shard"
)

// This model checks the rules of package cacheaside in a sound cluster, with difficult loaders. cacheaside_test.go has faults of the cluster.
//
// The rows are the numbers below ruleRows. A row's value is a version that grows. Row 0 does not exist.

const (
	ruleRows    = 8
	troubledRow = 1 // it fails or hangs
	ruleLoad    = time.Second
	ruleTimeout = 30 * time.Second
)

// loaderMix says what the loaders and callers of a run do, and which bounds then hold.
type loaderMix struct {
	fails, hangs, nests, outlives, batches, deletes bool
	processes, limit                                int

	mostAtOnce int64         // loads of one key in a process; 0 is any number
	isAlone    bool          // the load of an existing row, in all processes
	longest    time.Duration // that a caller waits, without the troubled row
}

func TestSimLoadsFollowTheirRules(t *testing.T) {
	for name, mix := range map[string]loaderMix{
		"failing rows":                 {fails: true, processes: 4, mostAtOnce: 1, longest: 2 * ruleLoad},
		"hanging rows":                 {hangs: true, processes: 4, mostAtOnce: 1, longest: 2 * ruleLoad},
		"deletes":                      {deletes: true, batches: true, outlives: true, processes: 1, mostAtOnce: 1, longest: 2 * ruleLoad},
		"deletes in processes":         {deletes: true, batches: true, outlives: true, processes: 4, mostAtOnce: 1, isAlone: true, longest: 2 * ruleLoad},
		"failing batches":              {fails: true, batches: true, processes: 1, longest: 2 * ruleLoad},
		"failing batches in processes": {fails: true, batches: true, processes: 4, longest: 2 * ruleLoad},
		"nested, under a limit":        {nests: true, batches: true, deletes: true, outlives: true, processes: 3, limit: 2, longest: ruleTimeout},
	} {
		for seed := range suite.OrLong(1, 30) {
			t.Run(fmt.Sprintf("%s, seed %d", name, seed), func(t *testing.T) {
				simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { runRulesModel(t, c, mix, uint64(seed)) })
			})
		}
	}
}

func TestSimLoadsFollowTheirRulesBeforeAnUpgrade(t *testing.T) {
	simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
		c.Tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Newest: compat.Oldest} }
		c.Form()
		runRulesModel(t, c, loaderMix{nests: true, batches: true, deletes: true, processes: 3, longest: ruleTimeout}, 1)
		rows := newRows(c, 0, cache.Config{Prefix: "row:"})
		defer rows.Close()
		if err := rows.Clear(t.Context(), ""); !strings.Contains(fmt.Sprint(err), "cluster upgrade") {
			t.Errorf("Clear: %v", err)
		}
	})
}

type rulesModel struct {
	loaderMix
	t       *testing.T
	rows    [ruleRows]rowModel
	loading [ruleRows]atomic.Int64 // in all processes
	shared  atomic.Int64           // misses without a load of their own
}

// ruleProcess has the even rows in one cache, and the odd ones in another, if its loaders nest.
type ruleProcess struct {
	*rulesModel
	caches  [2]*cache.Cache[int64]
	running [ruleRows]atomic.Int64
}

func runRulesModel(t *testing.T, c *simcluster.Cluster, mix loaderMix, seed uint64) {
	m := &rulesModel{loaderMix: mix, t: t}
	var workers sync.WaitGroup
	end := time.Now().Add(15 * time.Second)
	repeat := func(pause time.Duration, step func(*rand.Rand)) {
		seed += 1 << 32
		random := rand.New(rand.NewPCG(seed, 1))
		workers.Go(func() {
			for time.Now().Before(end) {
				time.Sleep(time.Duration(random.Int64N(int64(pause))))
				step(random)
			}
		})
	}
	for i := range mix.processes {
		p := m.newProcess(c, c.Init[i%len(c.Init)].ID)
		defer p.caches[0].Close()
		defer p.caches[1].Close()
		for range 24 / mix.processes {
			repeat(300*time.Millisecond, p.read)
		}
		if mix.deletes {
			repeat(time.Duration(mix.processes)*200*time.Millisecond, p.update)
		}
	}
	workers.Wait()
	time.Sleep(2 * ruleTimeout)
	if m.shared.Load() < 20 {
		t.Errorf("only %d misses have shared a load", m.shared.Load())
	}
}

func (m *rulesModel) newProcess(c *simcluster.Cluster, node string) *ruleProcess {
	p := &ruleProcess{rulesModel: m}
	cfg := cache.Config{Prefix: "row:", TTL: 3 * time.Second, LoadTimeout: ruleTimeout, Limit: cache.NewLimit(m.limit)}
	cfg.OnError = func(err error) { m.t.Error(err) }
	cfg.OnEvent = func(_ context.Context, e cache.Event) {
		m.shared.Add(map[cache.EventKind]int64{cache.EventMiss: 1, cache.EventLoad: -int64(e.Keys)}[e.Kind])
	}
	for i := range p.caches {
		rows, err := cache.New[int64](m.t.Context(), c.From(node), cfg)
		if err != nil {
			m.t.Fatal(err)
		}
		p.caches[i] = rows
	}
	return p
}

func (p *ruleProcess) cacheOf(row int) *cache.Cache[int64] {
	if p.nests {
		return p.caches[row%2]
	}
	return p.caches[0]
}

func (p *ruleProcess) update(random *rand.Rand) {
	row := random.IntN(ruleRows)
	version := p.rows[row].committed.Add(1)
	if err := p.cacheOf(row).Delete(p.t.Context(), ruleKey(row)); err != nil {
		p.t.Error(err)
	}
	p.rows[row].invalidated.Store(version)
}

func ruleKey(row int) string { return string(rune('0' + row)) }

func (p *ruleProcess) read(random *rand.Rand) {
	rows := []int{random.IntN(ruleRows)}
	for p.batches && random.IntN(2) == 0 {
		rows = append(rows, (rows[0]+2*random.IntN(ruleRows))%ruleRows, random.IntN(ruleRows)&^1|rows[0]%2)
	}
	ctx := p.t.Context()
	if p.outlives && random.IntN(3) == 0 {
		short, cancel := context.WithTimeout(ctx, ruleLoad/3)
		defer cancel()
		ctx = short
	}
	began := time.Now()
	err := p.get(ctx, rows, time.Duration(random.Int64N(int64(ruleLoad))))
	isTroubled := (p.fails || p.hangs) && slices.Contains(rows, troubledRow)
	if err != nil && ctx.Err() == nil && !isTroubled {
		p.t.Errorf("the rows %v: %v", rows, err)
	}
	if took := time.Since(began); took > p.longest+4*atOnce && (!isTroubled || p.fails) {
		p.t.Errorf("the caller of the rows %v has waited for %v", rows, took)
	}
}

// get checks the values of rows.
func (p *ruleProcess) get(ctx context.Context, rows []int, loadTime time.Duration) error {
	var keys []string
	var oldest []int64
	for _, row := range rows {
		keys = append(keys, ruleKey(row))
		oldest = append(oldest, p.rows[row].invalidated.Load())
	}
	got, err := p.cacheOf(rows[0]).GetMany(ctx, keys, func(ctx context.Context, keys []string) (map[string]int64, error) {
		return p.load(ctx, keys, loadTime)
	})
	for i, row := range rows {
		version, found := got[keys[i]]
		if found && version < oldest[i] || err == nil && found != (row != 0) {
			p.t.Errorf("row %d: got the version %d, found %v, after the invalidation for %d", row, version, found, oldest[i])
		}
	}
	return err
}

// load reads a lower row for each one if the loaders nest, so rows have no cycle.
func (p *ruleProcess) load(ctx context.Context, keys []string, loadTime time.Duration) (map[string]int64, error) {
	if p.hangs && keys[0] == ruleKey(troubledRow) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	versions := map[string]int64{}
	for _, key := range keys {
		row := int(key[0] - '0')
		defer p.running[row].Add(-1)
		if n := p.running[row].Add(1); p.mostAtOnce > 0 && n > p.mostAtOnce {
			p.t.Errorf("row %d has %d loads at once", row, n)
		}
		defer p.loading[row].Add(-1)
		everywhere := p.loading[row].Add(1)
		if p.isAlone && row != 0 && everywhere > 1 {
			p.t.Errorf("%d processes load row %d at once", everywhere, row)
		}
		if row != 0 {
			versions[key] = p.rows[row].committed.Load()
		}
	}
	time.Sleep(loadTime)
	if ctx.Err() != nil {
		p.t.Errorf("the loader of %q was cancelled: %v", keys, context.Cause(ctx))
	}
	if p.fails && slices.Contains(keys, ruleKey(troubledRow)) {
		return nil, errors.New("the row is damaged")
	}
	for _, key := range keys {
		row := int(key[0] - '0')
		if !p.nests || row == 0 {
			continue
		}
		if err := p.get(ctx, []int{row - 1 - row/4}, loadTime/4); err != nil {
			return nil, err
		}
	}
	return versions, nil
}
