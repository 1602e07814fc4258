package redisclients

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
)

const (
	monthList   = "backlog"
	monthStream = "events"
	monthPage   = 1000 // keys in one read
)

// monthData is the data of the month that no worker touches. Its strings are the first to be evicted.
type monthData struct {
	strings map[string]string
	list    []string
	stream  []string // entry i has the id i+1
}

// fillCluster fills a cluster to 85 %. The hash tag alone takes more than half of the room, so no half of the cluster can hold it.
func fillCluster(t *testing.T, c *redis.Client, random *rand.Rand) *monthData {
	ctx := t.Context()
	d := &monthData{strings: map[string]string{}}
	text := func(size int) string { return fmt.Sprintf("%0*x", size, random.Uint64()) }
	addString := func(p redis.Pipeliner, prefix string) {
		key := fmt.Sprint(prefix, len(d.strings))
		d.strings[key] = text(1000)
		p.Set(ctx, key, d.strings[key], 0)
	}
	fillTo(t, c, 12, func(p redis.Pipeliner) {
		var elements []string
		for range 10 {
			elements = append(elements, text(50))
		}
		d.list = append(d.list, elements...)
		p.RPush(ctx, monthList, elements)
	})
	fillTo(t, c, 20, func(p redis.Pipeliner) {
		body := text(300)
		d.stream = append(d.stream, body)
		p.Do(ctx, "XADD", monthStream, len(d.stream), "body", body)
	})
	fillTo(t, c, 72, func(p redis.Pipeliner) { addString(p, "{tenant}:") })
	fillTo(t, c, 85, func(p redis.Pipeliner) { addString(p, "page:") })
	return d
}

func fillTo(t *testing.T, c *redis.Client, percent int, add func(redis.Pipeliner)) {
	t.Helper()
	for percentUsed(t, c) < percent {
		p := c.Pipeline()
		for range 100 {
			add(p)
		}
		if _, err := p.Exec(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func percentUsed(t *testing.T, c *redis.Client) int {
	t.Helper()
	info := c.InfoMap(t.Context(), "memory")
	number := func(name string) int {
		n, err := strconv.Atoi(info.Item("Memory", name))
		if err != nil {
			t.Fatalf("INFO has no %s: %v", name, info)
		}
		return n
	}
	return 100 * number("used_memory") / number("maxmemory")
}

// compare returns an error unless a node has all the data.
func (d *monthData) compare(ctx context.Context, c *redis.Client) error {
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(d.strings)), monthPage) {
		values, err := c.MGet(ctx, keys...).Result()
		if err != nil {
			return err
		}
		for i, key := range keys {
			if values[i] != d.strings[key] {
				return fmt.Errorf("%s is lost or has changed: %.40v", key, values[i])
			}
		}
	}
	list, err := c.LRange(ctx, monthList, 0, -1).Result()
	if err != nil || !slices.Equal(list, d.list) {
		return fmt.Errorf("the list differs, and has %d of %d elements: %v", len(list), len(d.list), err)
	}
	entries, err := c.XRange(ctx, monthStream, "-", "+").Result()
	hasBody := func(entry redis.XMessage, body string) bool { return entry.Values["body"] == body }
	if err != nil || !slices.EqualFunc(entries, d.stream, hasBody) {
		return fmt.Errorf("the stream differs, and has %d of %d entries: %v", len(entries), len(d.stream), err)
	}
	return nil
}
