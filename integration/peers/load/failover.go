package main

import (
	"context"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// probeTimeout is how long a write may take during a failover, before the next one is tried. So a gap can seem this much too long.
const probeTimeout = 100 * time.Millisecond

// failover writes to s for the time of the warm-up, and kills the process pid. It returns the time between the last
// acknowledged write before that, and the first one after it.
func (l load) failover(ctx context.Context, s store, pid string) (time.Duration, error) {
	process, err := strconv.Atoi(pid)
	if err != nil || process <= 0 {
		return 0, fmt.Errorf("-kill has %q, which is no process id", pid)
	}
	ctx, cancel := context.WithTimeout(ctx, l.warmup+l.duration)
	defer cancel()
	write := func() {
		for ok := false; !ok && ctx.Err() == nil; {
			tasks.Pause(ctx, 5*time.Millisecond) // also gives the signal time to arrive
			attempt, cancel := context.WithTimeout(ctx, probeTimeout)
			ok = s.set(attempt, "probe", make([]byte, l.valueSize)) == nil
			cancel()
		}
	}
	for start := time.Now(); time.Since(start) < l.warmup; {
		write()
	}
	last := time.Now()
	if err := syscall.Kill(process, syscall.SIGKILL); err != nil {
		return 0, err
	}
	write()
	return time.Since(last), ctx.Err()
}

// sentinel writes to the Redis server that a Sentinel names. It can only set.
type sentinel struct {
	store
	client *redis.Client
}

func openSentinel(_ context.Context, endpoint string) (store, error) {
	return sentinel{client: redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: bucket, SentinelAddrs: []string{endpoint}, ContextTimeoutEnabled: true,
	})}, nil
}

// sentinelServes reports whether the Sentinel has found both replicas and both other Sentinels.
func sentinelServes(ctx context.Context, endpoint string) (bool, error) {
	c := redis.NewSentinelClient(&redis.Options{Addr: endpoint})
	defer c.Close()
	primary, err := c.Master(ctx, bucket).Result()
	return primary["num-slaves"] == "2" && primary["num-other-sentinels"] == "2", err
}

func (s sentinel) set(ctx context.Context, key string, value []byte) error {
	return s.client.Set(ctx, key, value, 0).Err()
}
