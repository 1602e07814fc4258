package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The types of Redis: writes, reads, scripts on one key, clients that wait for an element, and memory. All systems get the same commands
// from the same clients. With replicas, Redis waits for one of them after each write.

const (
	typeKeys     = 1000            // of each type
	typeLength   = 100             // of the collections that are read
	fillAtOnce   = 500             // commands
	memorySettle = 8 * time.Second // a quiet node returns its garbage after 5 s
	popped       = "BLPOP, 64 clients"

	countByScript = "local n = tonumber(redis.call('get',KEYS[1]) or 0) + 1 redis.call('set',KEYS[1],n) return n"
)

// typeLoad is what each of some clients sends again and again. n counts what it has sent.
type typeLoad struct {
	name     string
	commands func(client, n int) [][]string
}

func typeKey(kind string, n int) string { return kind + ":" + strconv.Itoa(n%typeKeys) }

func typeWrites() []typeLoad {
	return []typeLoad{
		{"SET", func(i, n int) [][]string { return [][]string{{"SET", typeKey("string", i+n), sharedValue}} }}, // to compare the others with
		{"HSET", func(i, n int) [][]string {
			return [][]string{{"HSET", typeKey("hash", i+n), "f" + strconv.Itoa(n%5), sharedValue}}
		}},
		{"LPUSH + RPOP", func(i, _ int) [][]string {
			return [][]string{{"LPUSH", typeKey("queue", i), sharedValue}, {"RPOP", typeKey("queue", i)}}
		}},
		{"SADD", func(i, n int) [][]string { return [][]string{{"SADD", typeKey("set", i), strconv.Itoa(n)}} }},
		{"ZADD", func(i, n int) [][]string {
			return [][]string{{"ZADD", typeKey("zset", i), strconv.Itoa(n), strconv.Itoa(n)}}
		}},
		{"XADD", func(i, _ int) [][]string {
			return [][]string{{"XADD", typeKey("stream", i), "*", "field", sharedValue}}
		}},
	}
}

func typeReads() []typeLoad {
	return []typeLoad{
		{"HGET", func(i, n int) [][]string { return [][]string{{"HGET", typeKey("read:hash", i+n), "1"}} }},
		{"LRANGE 10", func(i, n int) [][]string { return [][]string{{"LRANGE", typeKey("read:list", i+n), "0", "9"}} }},
		{"ZRANGE 10", func(i, n int) [][]string { return [][]string{{"ZRANGE", typeKey("read:zset", i+n), "0", "9"}} }},
	}
}

func typeReadCase(name string, pipeline int) string { return fmt.Sprintf("%s × %d", name, pipeline) }

func scriptCase(where string) string { return "scripts on one key, 32 clients, " + where }

// typesWritten are for systems that keep each write on several disks.
func typesWritten() (list []measure) {
	add := func(clients, nodes int, load typeLoad) {
		list = append(list, measure{load.name, []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
			addresses := c.respAddresses()
			return c.repeat(ctx, clients, addresses[:min(nodes, len(addresses))], c.sends(load, 1))
		}})
	}
	for _, load := range typeWrites() {
		add(256, 3, load)
	}
	script := func(int, int) [][]string { return [][]string{{"EVAL", countByScript, "1", "counter"}} }
	add(32, 1, typeLoad{scriptCase("one node"), script})
	add(32, 3, typeLoad{scriptCase("all nodes"), script})
	return append(list, measure{popped, []string{p50}, passElements})
}

// typesRead are for one node, or a single server without a log.
func typesRead() (list []measure) {
	for _, load := range typeReads() {
		for _, pipeline := range []int{1, 16} {
			list = append(list, measure{typeReadCase(load.name, pipeline), []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
				if err := c.fillTypes(ctx); err != nil {
					return nil, err
				}
				return c.repeat(ctx, 50, c.respAddresses()[:1], c.sends(load, pipeline))
			}})
		}
	}
	return list
}

// sends returns what a client does: it sends so many of a load's commands, and reads the answers.
func (c *cluster) sends(load typeLoad, pipeline int) func(*respConn, int, int) (int, error) {
	replicated := slices.Contains(c.loadArgs, "--resp-wait")
	return func(conn *respConn, client, n int) (int, error) {
		var b []byte
		answers := 0
		for i := range pipeline {
			for _, words := range load.commands(client, n*pipeline+i) {
				b = append(b, encode(words...)...)
				answers++
			}
		}
		if replicated {
			b = append(b, encode("WAIT", "1", "0")...)
			answers++
		}
		_, err := conn.exchange(b, answers)
		return pipeline, err
	}
}

// repeat lets clients do something again and again, one thing after the other. once returns how many operations it was.
func (c *cluster) repeat(ctx context.Context, clients int, addresses []string, once func(conn *respConn, client, n int) (int, error)) ([]reading, error) {
	var all sync.WaitGroup
	done, times, failed := make([]int, clients), make([][]float64, clients), make([]error, clients)
	conns := make([]*respConn, clients)
	for i := range conns {
		var err error
		if conns[i], err = c.dial(ctx, addresses[i%len(addresses)]); err != nil {
			return nil, err
		}
		defer conns[i].Close()
		if len(c.resp) > 0 {
			if _, err := conns[i].exchange(encode("READMODE", "local"), 1); err != nil {
				return nil, err
			}
		}
	}
	start := time.Now().Add(warmup)
	end := start.Add(c.lab.duration)
	meanwhile := watchBusy()
	for i, conn := range conns {
		all.Go(func() {
			for n := 0; time.Now().Before(end) && failed[i] == nil; n++ {
				sent := time.Now()
				var ops int
				if ops, failed[i] = once(conn, i, n); sent.After(start) {
					done[i] += ops
					times[i] = append(times[i], time.Since(sent).Seconds()*1000)
				}
			}
		})
	}
	all.Wait()
	b := meanwhile()
	total := 0
	for _, n := range done {
		total += n
	}
	sorted := slices.Concat(times...)
	if err := errors.Join(failed...); err != nil || len(sorted) == 0 {
		return nil, errors.Join(err, ctx.Err(), errors.New("the load did not run to its end"))
	}
	slices.Sort(sorted)
	return []reading{{opsPerS, float64(total) / c.lab.duration.Seconds(), b}, {p99, sorted[len(sorted)*99/100], b}}, nil
}

// passElements measures how long it takes from LPUSH until the client that waits has the element.
func passElements(ctx context.Context, c *cluster) ([]reading, error) {
	const clients = 64
	var mu sync.Mutex
	var times []float64
	waiting := make([]*respConn, clients)
	addresses := c.respAddresses()
	for i := range waiting {
		var err error
		if waiting[i], err = c.dial(ctx, addresses[i%len(addresses)]); err != nil {
			return nil, err
		}
		defer waiting[i].Close()
	}
	readings, err := c.repeat(ctx, clients, addresses, func(conn *respConn, client, _ int) (int, error) {
		list := typeKey("passed", client)
		if _, err := waiting[client].Write(encode("BLPOP", list, "0")); err != nil {
			return 0, err
		}
		pause(ctx, time.Duration(10+rand.IntN(80))*time.Millisecond) // until it waits; not all clients push at once
		pushed := time.Now()
		if _, err := conn.exchange(encode("LPUSH", list, sharedValue), 1); err != nil {
			return 0, err
		}
		_, err := waiting[client].answer()
		mu.Lock()
		defer mu.Unlock()
		times = append(times, time.Since(pushed).Seconds()*1000)
		return 1, err
	})
	if err != nil {
		return nil, err
	}
	return []reading{{p50, median(times), readings[0].busy}}, nil
}

// fillTypes creates the collections that are read.
func (c *cluster) fillTypes(ctx context.Context) error {
	return c.fill(ctx, typeKeys, func(n int) [][]string {
		hash, list, zset := []string{"HSET", typeKey("read:hash", n)}, []string{"RPUSH", typeKey("read:list", n)}, []string{"ZADD", typeKey("read:zset", n)}
		for i := range typeLength {
			name := strconv.Itoa(i)
			hash, list, zset = append(hash, name, sharedValue), append(list, sharedValue), append(zset, name, "member:"+name)
		}
		return [][]string{{"DEL", list[1]}, hash, list, zset}
	})
}

// fill sends the commands for n things, many at a time.
func (c *cluster) fill(ctx context.Context, n int, commands func(n int) [][]string) error {
	conn, err := c.dial(ctx, c.respAddresses()[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	var b []byte
	answers := 0
	for i := range n {
		for _, words := range commands(i) {
			b = append(b, encode(words...)...)
			answers++
		}
		if answers < fillAtOnce && i < n-1 {
			continue
		}
		if _, err := conn.exchange(b, answers); err != nil {
			return err
		}
		b, answers = b[:0], 0
	}
	return nil
}

// startRoomy starts one group that has room for all collections.
func startRoomy(ctx context.Context, l *lab) (*cluster, error) { return startLarge(ctx, l, 1) }

// typeMemory is how much memory a node takes for hashes of five fields, and for each element of large collections.
func typeMemory() (list []measure) {
	for _, load := range memoryLoads() {
		list = append(list, measure{load.name, []string{bytesOfEach}, func(ctx context.Context, c *cluster) ([]reading, error) {
			before, err := c.usage()
			if err != nil {
				return nil, err
			}
			meanwhile := watchBusy()
			if err := c.fill(ctx, c.lab.entries, func(n int) [][]string { return load.commands(0, n) }); err != nil {
				return nil, err
			}
			b := meanwhile()
			pause(ctx, memorySettle)
			after, err := c.usage()
			return []reading{{bytesOfEach, float64(after.rss-before.rss) / float64(c.lab.entries*len(c.nodes)), b}}, err
		}})
	}
	return list
}

func memoryLoads() []typeLoad {
	return []typeLoad{
		{"hashes of five fields", func(_, n int) [][]string {
			id := strconv.Itoa(n)
			return [][]string{{"HSET", "user:" + id, "name", "name " + id, "mail", id + "@example.com", "city", "Berlin", "age", "42", "visits", id}}
		}},
		{"elements of a list", func(_, n int) [][]string { return [][]string{{"RPUSH", "large:list", "element:" + strconv.Itoa(n)}} }},
		{"members of a set", func(_, n int) [][]string { return [][]string{{"SADD", "large:set", "element:" + strconv.Itoa(n)}} }},
		{"members of a sorted set", func(_, n int) [][]string {
			return [][]string{{"ZADD", "large:zset", strconv.Itoa(n), "element:" + strconv.Itoa(n)}}
		}},
		{"entries of a stream", func(_, n int) [][]string {
			return [][]string{{"XADD", "large:stream", "*", "event", "element:" + strconv.Itoa(n)}}
		}},
	}
}

// typeTargets are the ratios to Redis that are to be reached.
func typeTargets() (list []target) {
	add := func(name, unit string, reach float64) {
		list = append(list, target{name + ", to redis", key{rowTypes, name, ringraft, unit}, key{rowTypes, name, redis, unit}, reach})
	}
	for _, load := range typeWrites() {
		add(load.name, opsPerS, 2)
	}
	for _, load := range typeReads() {
		add(typeReadCase(load.name, 1), opsPerS, 0.8)
		add(typeReadCase(load.name, 16), opsPerS, 1)
	}
	for _, load := range memoryLoads() { // at most 1.3 times as much
		name := load.name
		list = append(list, target{"memory of redis for " + name + ", to ringraft", key{rowTypeMemory, name, redis, bytesOfEach}, key{rowTypeMemory, name, ringraft, bytesOfEach}, 0.77})
	}
	return list
}
