package cache_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// connect returns a client of a node that runs only for the example.
func connect() (c *client.Client, end func()) {
	node, err := server.New(server.Config{})
	if err != nil {
		log.Fatal(err)
	}
	if err := node.Ready(context.Background()); err != nil {
		log.Fatal(err)
	}
	c, err = client.New(context.Background(), client.Config{Endpoints: []string{node.Native()}})
	if err != nil {
		log.Fatal(err)
	}
	return c, func() {
		c.Close()
		node.Close()
	}
}

func Example() {
	ctx := context.Background()
	c, end := connect()
	defer end()

	type User struct{ Name string }
	users, err := cache.New[User](ctx, c, cache.Config{Prefix: "user:", TTL: time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	defer users.Close()

	row := User{Name: "alice"} // in the database
	load := func(context.Context) (User, error) {
		fmt.Println("loading")
		return row, nil
	}
	fmt.Println(users.Get(ctx, "42", load))
	fmt.Println(users.Get(ctx, "42", load))

	row.Name = "bob" // first change the database, then delete the key
	if err := users.Delete(ctx, "42"); err != nil {
		log.Fatal(err)
	}
	fmt.Println(users.Get(ctx, "42", load))
	// Output:
	// loading
	// {alice} <nil>
	// {alice} <nil>
	// loading
	// {bob} <nil>
}

func ExampleCache_GetMany() {
	ctx := context.Background()
	c, end := connect()
	defer end()
	prices, err := cache.New[int](ctx, c, cache.Config{Prefix: "price:", TTL: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer prices.Close()

	table := map[string]int{"tea": 3, "cake": 5}
	load := func(_ context.Context, names []string) (map[string]int, error) {
		fmt.Println("SELECT … WHERE name IN", names)
		rows := map[string]int{}
		for _, name := range names {
			if price, exists := table[name]; exists {
				rows[name] = price
			}
		}
		return rows, nil
	}
	fmt.Println(prices.GetMany(ctx, []string{"tea"}, load))
	fmt.Println(prices.GetMany(ctx, []string{"tea", "cake", "soup"}, load))
	// Output:
	// SELECT … WHERE name IN [tea]
	// map[tea:3] <nil>
	// SELECT … WHERE name IN [cake soup]
	// map[cake:5 tea:3] <nil>
}

// With NotFoundTTL, requests for a row that does not exist stay away from the database.
func ExampleCache_Get_notFound() {
	ctx := context.Background()
	c, end := connect()
	defer end()
	pages, err := cache.New[string](ctx, c, cache.Config{Prefix: "page:", TTL: time.Hour, NotFoundTTL: time.Minute, Codec: cache.Raw{}})
	if err != nil {
		log.Fatal(err)
	}
	defer pages.Close()

	for range 2 {
		_, err := pages.Get(ctx, "/typo", func(context.Context) (string, error) {
			fmt.Println("loading")
			return "", cache.ErrNotFound // in place of sql.ErrNoRows
		})
		fmt.Println(errors.Is(err, cache.ErrNotFound))
	}
	// Output:
	// loading
	// true
	// true
}

func ExampleCache_Stats_prometheus() {
	ctx := context.Background()
	c, end := connect()
	defer end()
	pages, err := cache.New[string](ctx, c, cache.Config{Prefix: "page:"})
	if err != nil {
		log.Fatal(err)
	}
	defer pages.Close()

	registry := prometheus.NewRegistry()
	count := func(name string, of func(cache.Stats) uint64) {
		opts := prometheus.CounterOpts{Name: name, ConstLabels: prometheus.Labels{"cache": "pages"}}
		registry.MustRegister(prometheus.NewCounterFunc(opts, func() float64 { return float64(of(pages.Stats())) }))
	}
	count("cache_hits_total", func(s cache.Stats) uint64 { return s.Hits })
	count("cache_misses_total", func(s cache.Stats) uint64 { return s.Misses })
	count("cache_loads_total", func(s cache.Stats) uint64 { return s.Loads })
	count("cache_errors_total", func(s cache.Stats) uint64 { return s.Errors + s.LoadErrors })

	for range 3 {
		if _, err := pages.Get(ctx, "/", func(context.Context) (string, error) { return "<h1>Hello</h1>", nil }); err != nil {
			log.Fatal(err)
		}
	}
	families, err := registry.Gather() // as promhttp.HandlerFor does
	if err != nil {
		log.Fatal(err)
	}
	for _, family := range families {
		fmt.Println(family.GetName(), family.GetMetric()[0].GetCounter().GetValue())
	}
	// Output:
	// cache_errors_total 0
	// cache_hits_total 2
	// cache_loads_total 1
	// cache_misses_total 1
}
