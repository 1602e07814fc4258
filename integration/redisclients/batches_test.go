package redisclients

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/redis/rueidis"
)

func batchSize() int { return cmp.Or(*backlog, 5000) }

// batchScripts each use a database of their own, because they flush it.
var batchScripts = []operated{
	{name: "phpredis", needs: "php-cli php-redis", operate: scriptOperator("php", "php/phpredis.php")},
	{name: "Predis", needs: "php-cli php-predis", operate: scriptOperator("php", "php/predis.php")},
	{name: "Laravel cache", needs: "php-cli php-redis php-laravel-framework", operate: scriptOperator("php", "php/laravel_cache.php")},
	{name: "Laravel queue", needs: "php-cli php-redis php-laravel-framework", operate: scriptOperator("php", "php/laravel_queue.php")},
	{name: "Symfony cache", needs: "php-cli php-redis php-symfony-cache", operate: scriptOperator("php", "php/symfony_cache.php")},
	{name: "Rails cache", needs: "ruby-redis ruby-activesupport", operate: scriptOperator("ruby", "rails_cache.rb")},
}

// TestBatches has libraries do their batch and clean-up calls with thousands of items, at a node in standalone mode. TestOperators
// runs the same scripts while nodes die.
func TestBatches(t *testing.T) {
	t.Parallel()
	d := startWithSentinels(t)
	master := d.address(d.master(t))
	for _, l := range append([]operated{{name: "rueidis", operate: rueidisBatches}}, batchScripts...) {
		t.Run(l.name, func(t *testing.T) {
			need(t, debian(l.needs))
			began := time.Now()
			l.operate(t, master, func(step string) { t.Logf("%4.1f s: %s", time.Since(began).Seconds(), step) })
		})
	}
}

// rueidisBatches has no options. If rueidis took the node for a cluster, it would panic at keys of several slots.
func rueidisBatches(t *testing.T, address string, step func(string)) {
	c, err := rueidis.NewClient(rueidisOptions(address))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := map[string]string{}
	for i := range batchSize() {
		want[fmt.Sprint("item:", i)] = fmt.Sprint(i)
	}
	keys := slices.Collect(maps.Keys(want))
	cacheAgrees := func() error {
		replies, err := rueidis.MGetCache(c, t.Context(), time.Hour, keys)
		got := map[string]string{}
		for key, reply := range replies {
			if !reply.IsNil() {
				got[key], _ = reply.ToString() // an error differs from the value
			}
		}
		if err != nil || !maps.Equal(got, want) {
			return fmt.Errorf("%d values, %v; want the %d that were written", len(got), err, len(want))
		}
		return nil
	}
	step("write")
	for key, err := range rueidis.MSet(c, t.Context(), want) {
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
	step("read through the cache")
	if err := cacheAgrees(); err != nil {
		t.Fatal(err)
	}
	step("delete")
	if n, err := c.Do(t.Context(), c.B().Del().Key(keys...).Build()).AsInt64(); err != nil || n != int64(len(keys)) {
		t.Fatalf("DEL: %d, %v; want %d", n, err, len(keys))
	}
	clear(want)
	eventually(t, "the cache is invalidated", cacheAgrees)
}
