package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

// This file is the application. It is the test program with appVariable, and takes orders on its standard input.

const appVariable = "CACHE_APP"

type appConfig struct {
	Endpoints       []string
	Certs, Database string
	IsNewRelease    bool
}

// order has one action.
type order struct {
	Versions []int // read the rows from 0 on, and compare them with these
	Callers  int   // so many at once
	Seconds  float64

	Update    int // change so many rows, and invalidate them
	Clear     bool
	SwitchCut bool
}

// oldUser and newUser cannot decode each other.
type (
	oldUser struct{ ID, Version int }
	newUser struct {
		ID      int
		Version string
	}
)

func runApp(cfg appConfig) error {
	if cfg.IsNewRelease {
		return serve(cfg, func(id, version int) newUser { return newUser{id, fmt.Sprint("v", version)} })
	}
	return serve(cfg, func(id, version int) oldUser { return oldUser{id, version} })
}

type app[V comparable] struct {
	db     *pgxpool.Pool
	users  *cache.Cache[V]
	userOf func(id, version int) V
	isCut  atomic.Bool
}

// serve answers each order with the text of its error. The cache has its default time limits.
func serve[V comparable](cfg appConfig, userOf func(id, version int) V) (err error) {
	ctx := context.Background()
	a := &app[V]{userOf: userOf}
	a.db, err = pgxpool.New(ctx, cfg.Database)
	if err != nil {
		return err
	}
	certs, err := client.LoadCerts(cfg.Certs, nil)
	if err != nil {
		return err
	}
	cluster := client.Config{Endpoints: cfg.Endpoints, TLS: certs, Dial: a.dial}
	a.users, err = cache.Dial[V](ctx, cluster, cache.Config{Prefix: "shop:user:", TTL: time.Hour, Limit: cache.NewLimit(16)})
	if err != nil {
		return err
	}
	orders, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for err == nil {
		var o order
		err = orders.Decode(&o)
		if err == nil {
			err = answers.Encode(fmt.Sprint(a.do(ctx, o)))
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (a *app[V]) do(ctx context.Context, o order) error {
	switch {
	case o.SwitchCut:
		a.isCut.Store(!a.isCut.Load())
		return nil
	case o.Clear:
		return a.users.Clear(ctx, "")
	case o.Update > 0:
		return a.update(ctx, o.Update)
	}
	var callers sync.WaitGroup
	var failure atomic.Pointer[error]
	start := make(chan struct{})
	for caller := range o.Callers {
		callers.Go(func() {
			<-start
			for id := caller % len(o.Versions); id < len(o.Versions); id += o.Callers {
				if err := a.read(ctx, id, o.Versions[id], o.Seconds); err != nil {
					failure.Store(&err)
				}
			}
		})
	}
	close(start)
	callers.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (a *app[V]) read(ctx context.Context, id, want int, seconds float64) error {
	got, err := a.users.Get(ctx, strconv.Itoa(id), func(ctx context.Context) (V, error) {
		var version int
		err := a.db.QueryRow(ctx, "select load($1, $2)", id, seconds).Scan(&version)
		return a.userOf(id, version), err
	})
	if err == nil && got != a.userOf(id, want) {
		return fmt.Errorf("got %v, want %v", got, a.userOf(id, want))
	}
	return err
}

func (a *app[V]) update(ctx context.Context, rows int) error {
	if _, err := a.db.Exec(ctx, "update users set version = version + 1 where id < $1", rows); err != nil {
		return err
	}
	keys := make([]string, rows)
	for id := range keys {
		keys[id] = strconv.Itoa(id)
	}
	return a.users.Delete(ctx, keys...)
}

func (a *app[V]) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return cuttableConn{conn, &a.isCut}, nil
}

// cuttableConn loses what is written during a cut, without an error.
type cuttableConn struct {
	net.Conn
	isCut *atomic.Bool
}

func (c cuttableConn) Write(b []byte) (int, error) {
	if c.isCut.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
