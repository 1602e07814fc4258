package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/loadgen"
)

const (
	requestTimeout = 10 * time.Second
	// fillAtOnce is how many keys each of loadgen's fillers puts at a time.
	fillAtOnce = 32
)

// load is a closed loop: every client sends its next request when the one before is answered.
type load struct {
	op               string // set, get, lock or job
	clients          int
	keys             int
	valueSize        int
	duration, warmup time.Duration
}

func (l *load) check(connections int) error {
	switch {
	case l.op != "set" && l.op != "get" && l.op != "lock" && l.op != "job":
		return fmt.Errorf("-op is %q; it is set, get, lock or job", l.op)
	case l.clients < 1 || l.clients > 1<<16:
		return fmt.Errorf("-clients is %d; it must lie between 1 and %d", l.clients, 1<<16)
	case l.keys < 1 || l.valueSize < 0 || l.valueSize > 1<<20:
		return errors.New("-keys must be at least 1, and -value-size lie between 0 and 1 MiB")
	case l.duration <= 0 || l.warmup < 0:
		return errors.New("-duration must be positive, and -warmup not negative")
	case connections < 1 || connections > 256:
		return fmt.Errorf("-connections is %d; it must lie between 1 and 256", connections)
	}
	return nil
}

// run puts the keys, if they are to be read, warms up, and measures.
func (l *load) run(ctx context.Context, stores ...store) (loadgen.Result, error) {
	keys, err := loadgen.NewKeys(l.keys, 0)
	if err != nil {
		return loadgen.Result{}, err
	}
	sizes, err := loadgen.ParseSizes(strconv.Itoa(l.valueSize))
	if err != nil {
		return loadgen.Result{}, err
	}
	loop := loadgen.Load{Store: shared{"set", stores}, Work: loadgen.NewWorkload(0, keys, sizes), Callers: l.clients, Duration: l.warmup}
	if l.op == "get" {
		err = loop.Fill(ctx, func(int) {})
	}
	loop.Store = shared{l.op, stores}
	if err == nil && l.warmup > 0 {
		_, err = loop.Run(ctx)
	}
	if err != nil {
		return loadgen.Result{}, err
	}
	loop.Duration = l.duration
	r, err := loop.Run(ctx)
	if err == nil && r.OK == 0 {
		err = errors.Join(errors.New("no request was answered"), r.FirstError)
	}
	return r, err
}

// shared is a [loadgen.Store] whose callers share some connections, and do one kind of operation.
type shared struct {
	op     string
	stores []store
}

func (s shared) Caller(n int) loadgen.Caller { return caller{s.op, s.stores[n%len(s.stores)]} }
func (shared) Groups() int                   { return 1 }
func (shared) Group([]byte) int              { return 0 }
func (shared) HasOwnConnections() bool       { return false }

type caller struct {
	op    string
	store store
}

func (caller) Close() error { return nil }

func (c caller) Do(ctx context.Context, batch []loadgen.Request) {
	if len(batch) == 1 {
		batch[0].Err = c.send(ctx, &batch[0])
		return
	}
	for part := range slices.Chunk(batch, fillAtOnce) {
		var sending sync.WaitGroup
		for i := range part {
			sending.Go(func() { part[i].Err = c.send(ctx, &part[i]) })
		}
		sending.Wait()
	}
}

func (c caller) send(ctx context.Context, r *loadgen.Request) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	key := strings.Replace(string(r.Key), ":", ".", 1) // NATS allows no colon
	switch c.op {
	case "get":
		return c.store.get(ctx, key)
	case "lock":
		return c.store.lock(ctx, key)
	case "job":
		return c.store.job(ctx, r.Value)
	}
	return c.store.set(ctx, key, r.Value)
}
