package redisclients

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	ringraft "github.com/ringraft/ringraft/client"
)

// The clients of TestNetwork report as recovery_audit_test.go describes. A broken link can hold a write back in the kernel of its client,
// so those of Redis clients may arrive late, as with Redis.

func lettuceOnNetwork() program {
	return currentJava.program([]client{{
		name: "lettuce-current-documented", activities: javaActivities, subscribersWaitOut: networkFaults, overlaps: true, resends: true,
	}})
}

// goPrograms returns go-redis, the Go client, and the probe with its readers.
func (s *ringraftOnNetwork) goPrograms() []program {
	return []program{goRedisOnNetwork(s), s.goClient(), s.lab.probe.writer(s), s.lab.probe.readers(s.dataNodes)}
}

// rounds calls round with a growing number until ctx ends. A round that fails is repeated.
func rounds(until context.Context, j *job, activity string, round func(ctx context.Context, n int) (detail string, err error)) {
	for n := 0; until.Err() == nil; <-time.After(50 * time.Millisecond) {
		detail, err := round(context.WithoutCancel(until), n)
		if err != nil {
			j.report(fmt.Sprint(j.name, " ", activity, " error ", err))
			continue
		}
		j.report(fmt.Sprint(j.name, " ", activity, " done ", detail))
		n++
	}
}

func listOf(j *job, n int) string { return fmt.Sprint(j.name, ":", n%writerLists) }

// documentedClient returns go-redis with the options of the manual.
func documentedClient(way access) redis.UniversalClient {
	switch way.mode {
	case sentinelMode:
		return failoverClient(way.addresses, way.login)
	case plainMode:
		return redis.NewClient(&redis.Options{Addr: way.addresses[0], Password: way.login.password, TLSConfig: way.login.tls})
	}
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: way.addresses, Password: way.login.password, TLSConfig: way.login.tls, ClusterStateReloadInterval: time.Second, DialerRetries: 1,
	})
}

func goRedisOnNetwork(s system) program {
	work := func(until context.Context, _ string, j *job) error {
		c := documentedClient(s.access())
		var loops sync.WaitGroup
		loops.Go(func() {
			rounds(until, j, "writes", func(ctx context.Context, n int) (string, error) { return "", c.RPush(ctx, listOf(j, n), n).Err() })
		})
		rounds(until, j, "reads", func(ctx context.Context, n int) (string, error) {
			key := listOf(j, n) + ":counter"
			written, err := c.Incr(ctx, key).Result()
			if err != nil {
				return "", err
			}
			read, err := c.Get(ctx, key).Int()
			if err == redis.Nil {
				err = nil
			}
			return fmt.Sprint(written, read), err
		})
		loops.Wait()
		return c.Close()
	}
	return program{name: "go-redis", work: work, clients: []client{{name: "go-redis", activities: []string{"writes", "reads"}, resends: true}}}
}

// goClient has default options. None of its calls may fail, and each write must be applied exactly once.
func (s *ringraftOnNetwork) goClient() program {
	cfg := ringraft.Config{TLS: s.admin.tls, User: s.admin.user, Secret: s.admin.password}
	for _, n := range s.nodes {
		cfg.Endpoints = append(cfg.Endpoints, n.native)
	}
	work := func(until context.Context, _ string, j *job) error {
		c, err := ringraft.New(until, cfg)
		if err != nil {
			return err
		}
		var loops sync.WaitGroup
		loops.Go(func() {
			rounds(until, j, "writes", func(ctx context.Context, n int) (string, error) {
				length, _, err := c.ListAt(listOf(j, n)).Push(ctx, []string{strconv.Itoa(n)})
				if want := int64(n/writerLists + 1); err == nil && length != want {
					j.report(fmt.Sprintf("%s writes wrong length %d after %d pushes", j.name, length, want))
				}
				return "", err
			})
		})
		rounds(until, j, "reads", func(ctx context.Context, n int) (string, error) {
			key := listOf(j, n) + ":counter"
			written, err := c.Add(ctx, key, 1)
			if err != nil {
				return "", err
			}
			read, err := c.Get(ctx, key)
			return fmt.Sprintf("%d %s", written, read.Bytes), err
		})
		loops.Wait()
		return c.Close()
	}
	errorFree := append(slices.Clone(networkFaults), startup, noisy)
	return program{name: "go-client", work: work, clients: []client{{name: "go-client", activities: []string{"writes", "reads"}, errorFree: errorFree}}}
}
