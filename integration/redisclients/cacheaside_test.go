package redisclients

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	rediscache "github.com/go-redis/cache/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidisaside"

	"github.com/ringraft/ringraft/cache"
	ringraft "github.com/ringraft/ringraft/client"
)

// Package cache beside the cache-aside libraries for Redis. All of them store the same value as JSON.

var (
	cacheRounds  = flag.Int("cache-rounds", 0, "measure package cache beside rueidisaside and go-redis/cache, in so many rounds")
	cacheCallers = flag.Int("cache-callers", 64, "how many goroutines read each cache")
)

type profile struct {
	ID    int
	Name  string
	About string
}

type profileLoader func(context.Context) (profile, error)

// profileCache is the read of one process.
type profileCache func(ctx context.Context, key string, load profileLoader) (profile, error)

// cacheLibrary makes the cache of a new process, with connections of its own.
type cacheLibrary struct {
	name       string
	newProcess func(t *testing.T) profileCache
	serverCPU  func() time.Duration
}

const (
	profileTTL   = time.Hour
	cachePool    = 64 // connections of go-redis
	hotProfiles  = 1000
	cacheRunTime = time.Second
)

func ringraftCache(endpoints []string, near bool) func(*testing.T) profileCache {
	return func(t *testing.T) profileCache {
		c, err := ringraft.New(t.Context(), ringraft.Config{Endpoints: endpoints})
		if err != nil {
			t.Fatal(err)
		}
		profiles, err := cache.New[profile](t.Context(), open(t, c), cache.Config{TTL: profileTTL, Near: near, OnError: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(profiles.Close)
		return func(ctx context.Context, key string, load profileLoader) (profile, error) {
			return profiles.Get(ctx, key, load)
		}
	}
}

func rueidisAside(address string) func(*testing.T) profileCache {
	return func(t *testing.T) profileCache {
		c, err := rueidisaside.NewClient(rueidisaside.ClientOption{ClientOption: rueidis.ClientOption{InitAddress: []string{address}}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		encode := func(p *profile) (string, error) {
			data, err := json.Marshal(p)
			return string(data), err
		}
		decode := func(text string) (*profile, error) {
			p := new(profile)
			return p, json.Unmarshal([]byte(text), p)
		}
		profiles := rueidisaside.NewTypedCacheAsideClient(c, encode, decode)
		return func(ctx context.Context, key string, load profileLoader) (profile, error) {
			p, err := profiles.Get(ctx, profileTTL, key, func(ctx context.Context, _ string) (*profile, error) {
				p, err := load(ctx)
				return &p, err
			})
			if err != nil {
				return profile{}, err
			}
			return *p, nil
		}
	}
}

func goRedisCache(address string, local bool) func(*testing.T) profileCache {
	return func(t *testing.T) profileCache {
		opts := &rediscache.Options{Redis: open(t, redis.NewClient(&redis.Options{Addr: address, PoolSize: cachePool})), Marshal: json.Marshal, Unmarshal: json.Unmarshal}
		if local {
			opts.LocalCache = rediscache.NewTinyLFU(10*hotProfiles, time.Minute)
		}
		profiles := rediscache.New(opts)
		return func(ctx context.Context, key string, load profileLoader) (p profile, err error) {
			err = profiles.Once(&rediscache.Item{Ctx: ctx, Key: key, Value: &p, TTL: profileTTL, Do: func(*rediscache.Item) (any, error) { return load(ctx) }})
			return p, err
		}
	}
}

func TestCacheSpeed(t *testing.T) {
	if *cacheRounds == 0 {
		t.Skip("needs -cache-rounds")
	}
	d := startNodes(t, nodes, "--cache")
	var endpoints []string
	for node := range nodes {
		endpoints = append(endpoints, d.Native(node+1))
	}
	master := startRedis(t, "")
	replica := startRedis(t, "replicaof "+strings.Replace(master.address, ":", " ", 1))
	ringraftCPU := func() time.Duration { return d.cpu(t) }
	redisCPU := func() time.Duration { return master.cpu() + replica.cpu() }
	libraries := []cacheLibrary{
		{"cache", ringraftCache(endpoints, false), ringraftCPU},
		{"cache, near", ringraftCache(endpoints, true), ringraftCPU},
		{"rueidisaside", rueidisAside(master.address), redisCPU},
		{"go-redis/cache", goRedisCache(master.address, false), redisCPU},
		{"go-redis/cache, local", goRedisCache(master.address, true), redisCPU},
	}
	figures := map[string][]float64{}
	for round := range *cacheRounds {
		for i := range libraries {
			l := libraries[(i+round)%len(libraries)]
			t.Run(l.name, func(t *testing.T) {
				note := func(figure string, value float64) { figures[l.name+figure] = append(figures[l.name+figure], value) }
				l.measure(t, fmt.Sprint(round, l.name), note)
			})
		}
	}
	columns := []string{"hits/s", "µs per hit", "misses/s", "µs per miss", "stampede ms", "stampede loads"}
	table := "| | " + strings.Join(columns, " | ") + " |"
	for _, l := range libraries {
		table += "\n| " + l.name + " |"
		for _, column := range columns {
			all := slices.Sorted(slices.Values(figures[l.name+column]))
			table += fmt.Sprintf(" %.1f (%.1f to %.1f) |", all[len(all)/2], all[0], all[len(all)-1])
		}
	}
	t.Log("medians, with the CPU time of the client and all servers:\n" + table)
}

func (l cacheLibrary) measure(t *testing.T, prefix string, note func(figure string, value float64)) {
	row := profile{ID: 42, Name: "alice", About: strings.Repeat("text ", 20)}
	var loads atomic.Int64
	load := func(context.Context) (profile, error) {
		loads.Add(1)
		return row, nil
	}
	get := l.newProcess(t)
	read := func(key string) {
		got, err := get(context.Background(), key, load)
		if got != row || err != nil {
			t.Errorf("got %v, %v", got, err)
		}
	}
	hot := make([]string, hotProfiles)
	for i := range hot {
		hot[i] = fmt.Sprint(prefix, ":hot:", i)
		read(hot[i])
	}
	rate, cpu := l.closedLoop(func(caller, n int) { read(hot[(caller*17+n)%len(hot)]) })
	note("hits/s", rate)
	note("µs per hit", cpu)
	if loads.Load() != hotProfiles {
		t.Errorf("%d loads of %d keys", loads.Load(), hotProfiles)
	}
	rate, cpu = l.closedLoop(func(caller, n int) { read(prefix + ":cold:" + strconv.Itoa(caller+n*(*cacheCallers))) })
	note("misses/s", rate)
	note("µs per miss", cpu)
	took, stampeded := l.stampede(t, prefix+":popular", row)
	note("stampede ms", took.Seconds()*1000)
	note("stampede loads", float64(stampeded))
}

// closedLoop returns the reads per second, and the µs of CPU for each.
func (l cacheLibrary) closedLoop(read func(caller, n int)) (rate, cpu float64) {
	var stopped atomic.Bool
	var reads atomic.Int64
	var callers sync.WaitGroup
	before := l.serverCPU() + ownCPU()
	began := time.Now()
	time.AfterFunc(cacheRunTime, func() { stopped.Store(true) })
	for caller := range *cacheCallers {
		callers.Go(func() {
			n := 0
			for ; !stopped.Load(); n++ {
				read(caller, n)
			}
			reads.Add(int64(n))
		})
	}
	callers.Wait()
	took := time.Since(began)
	used := l.serverCPU() + ownCPU() - before
	return float64(reads.Load()) / took.Seconds(), used.Seconds() * 1e6 / float64(reads.Load())
}

// stampede lets ten processes with a hundred callers each read a key whose load takes 50 ms.
func (l cacheLibrary) stampede(t *testing.T, key string, row profile) (took time.Duration, loads int64) {
	var processes []profileCache
	for i := range 10 {
		get := l.newProcess(t)
		_, err := get(t.Context(), fmt.Sprint(key, i), func(context.Context) (profile, error) { return row, nil }) // it connects
		if err != nil {
			t.Fatal(err)
		}
		processes = append(processes, get)
	}
	var count atomic.Int64
	load := func(context.Context) (profile, error) {
		count.Add(1)
		time.Sleep(50 * time.Millisecond)
		return row, nil
	}
	var callers sync.WaitGroup
	began := time.Now()
	for i := range 1000 {
		callers.Go(func() {
			got, err := processes[i%len(processes)](context.Background(), key, load)
			if got != row || err != nil {
				t.Errorf("got %v, %v", got, err)
			}
		})
	}
	callers.Wait()
	return time.Since(began), count.Load()
}

func ownCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (r *realRedis) cpu() time.Duration {
	var sum float64
	for _, field := range []string{"used_cpu_sys", "used_cpu_user"} {
		seconds, err := strconv.ParseFloat(r.InfoMap(r.t.Context(), "cpu").Item("CPU", field), 64)
		if err != nil {
			r.t.Fatal(err)
		}
		sum += seconds
	}
	return time.Duration(sum * float64(time.Second))
}
