package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// lifetimes knows when each value of a key was acknowledged. The values are numbers that grow.
type lifetimes struct {
	mu    sync.Mutex
	acked []ackedValue
}

type ackedValue struct {
	value int
	at    time.Time
}

// endOf returns when a value was replaced at the latest, as far as is known.
func (l *lifetimes) endOf(value int) (at time.Time, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range l.acked {
		if x.value > value {
			return x.at, true
		}
	}
	return at, false
}

// TestSimKeptValuesAreAsYoungAsStated, while nodes die, groups are divided, and the process that keeps the values is cut off. Most reads ask nobody.
func TestSimKeptValuesAreAsYoungAsStated(t *testing.T) {
	short.Skip(t)
	for seed := range suite.OrLong(3, 30) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { keepValues(t, c, uint64(seed)) })
		})
	}
}

func keepValues(t *testing.T, c *simcluster.Cluster, seed uint64) {
	home := c.Init[0].ID
	near, err := c.From(home).Near(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	var all sync.WaitGroup
	keys := make([]lifetimes, 6)
	end := time.Now().Add(time.Duration(suite.Often(20)) * time.Second)
	awaitDivided := c.DivideAll()
	var stopped atomic.Bool
	repeat := func(who int, longest time.Duration, step func(random *rand.Rand)) {
		random := rand.New(rand.NewPCG(seed, uint64(who)))
		all.Go(func() {
			for !stopped.Load() {
				step(random)
				time.Sleep(time.Duration(random.Int64N(int64(longest))))
			}
		})
	}
	for i := range keys {
		value := 0
		repeat(i, 300*time.Millisecond, func(random *rand.Rand) {
			value++
			if cl := c.FromAny(random); cl != nil {
				if _, err := cl.Set(context.Background(), fmt.Sprint("kept-", i), []byte(strconv.Itoa(value))); !workload.Failed(t, err) {
					keys[i].mu.Lock()
					keys[i].acked = append(keys[i].acked, ackedValue{value, time.Now()})
					keys[i].mu.Unlock()
				}
			}
		})
	}
	var mu sync.Mutex
	reads, asked := 0, 0
	for who := range 8 {
		repeat(100+who, 5*time.Millisecond, func(random *rand.Rand) {
			i, begun := random.IntN(len(keys)), time.Now()
			v, err := near.Get(context.Background(), fmt.Sprint("kept-", i))
			if !errors.Is(err, client.ErrNotFound) && workload.Failed(t, err) {
				return
			}
			value, _ := strconv.Atoi(string(v.Bytes)) // 0 if there is none
			if ended, over := keys[i].endOf(value); over && begun.Sub(ended) > client.DefaultNearAge {
				t.Errorf("seed %d: value %d of key %d is used %v after its end", seed, value, i, begun.Sub(ended))
			}
			mu.Lock()
			defer mu.Unlock()
			if reads++; time.Since(begun) > 0 {
				asked++
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, 999))
	down := ""
	for ; time.Now().Before(end); time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond) {
		c.Fabric.HealAll()
		victim := c.Without(home)[random.IntN(2)]
		switch n := random.IntN(5); {
		case down != "":
			c.Restart(down)
			down = ""
		case n == 0:
			c.Halt(victim)
			down = victim
		case n == 1:
			c.Fabric.Isolate(home)
		case n == 2:
			c.Fabric.CutOneWay(victim, home)
		case n == 3:
			c.Divide(home)
		}
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	awaitDivided()
	stopped.Store(true)
	all.Wait()
	if t.Logf("%d reads, %d of them asked", reads, asked); asked > reads/4 {
		t.Errorf("%d of %d reads asked the cluster", asked, reads)
	}
}
