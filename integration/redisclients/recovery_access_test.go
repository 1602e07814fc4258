package redisclients

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// access is all that a client knows of a system.
type access struct {
	mode      mode
	addresses []string // of the Sentinels, the seeds, or one plain port
	login     login
}

func accessTo(members []*fleetNode, m mode, l login) access {
	way := access{mode: m, login: l}
	for _, n := range members {
		if m == sentinelMode {
			way.addresses = append(way.addresses, n.sentinel)
		} else {
			way.addresses = append(way.addresses, n.cluster)
		}
	}
	return way
}

// connect returns a client that never repeats a command.
func (way access) connect(timeout time.Duration) redis.UniversalClient {
	if way.mode.isCluster() {
		return way.connectToCluster(timeout)
	}
	if way.mode == plainMode {
		return redis.NewClient(&redis.Options{
			Addr: way.addresses[0], Password: way.login.password, TLSConfig: way.login.tls,
			MaxRetries: -1, DialerRetries: 1, DialTimeout: timeout, ReadTimeout: timeout,
		})
	}
	c := failoverClient(way.addresses, way.login)
	c.Options().DB = way.login.database
	c.Options().MaxRetries = 0
	c.Options().ReadTimeout = timeout
	return c
}

func (way access) connectToCluster(timeout time.Duration) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: way.addresses, Password: way.login.password, TLSConfig: way.login.tls,
		MaxRedirects: -1, DialerRetries: 1, DialTimeout: timeout, ReadTimeout: timeout, ClusterStateReloadInterval: time.Second,
	})
}

// master returns the node that all Sentinels name, or that has the first shard channel.
func (way access) master(t *testing.T, members []*fleetNode) (master *fleetNode) {
	t.Helper()
	eventually(t, "a member is the master", func() error {
		address, err := way.masterAddress(t.Context())
		i := slices.IndexFunc(members, func(n *fleetNode) bool { return n.redis == address || slices.Contains(n.clusterRange, address) })
		if i < 0 {
			return fmt.Errorf("it is %q, %v", address, err)
		}
		master = members[i]
		return nil
	})
	return master
}

func (way access) masterAddress(ctx context.Context) (string, error) {
	if way.mode == sentinelMode {
		return namedMaster(ctx, way.addresses, way.login.tls)
	}
	c := way.connectToCluster(patience)
	defer c.Close()
	master, err := c.MasterForKey(ctx, shardChannels[0])
	if err != nil {
		return "", err
	}
	return master.Options().Addr, nil
}

// failOver asks a Sentinel for another master, and waits for that.
func (way access) failOver(t *testing.T, members []*fleetNode, admin login) {
	former := way.master(t, members)
	c := redis.NewSentinelClient(&redis.Options{Addr: way.addresses[0], Password: admin.password, TLSConfig: way.login.tls})
	defer c.Close()
	eventually(t, "a failover begins", func() error { return c.Failover(t.Context(), "mymaster").Err() })
	eventually(t, "another node is the master", func() error {
		if way.master(t, members) == former {
			return fmt.Errorf("it is still %s", former.id)
		}
		return nil
	})
}

// publishNews sends each number once. The clients cannot do that: their retries would look like duplicates of the server.
func publishNews(t *testing.T, way access, next func() int) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	c := way.connect(2 * time.Second)
	var publishers sync.WaitGroup
	begin := func(channel string, publish func(context.Context, string, any) *redis.IntCmd) {
		publishers.Go(func() {
			for ctx.Err() == nil {
				publish(ctx, channel, next()) // the subscribers show whether it works
				<-time.After(200 * time.Millisecond)
			}
		})
	}
	begin(newsChannel, c.Publish)
	if way.mode.isCluster() {
		for _, channel := range shardChannels {
			begin(channel, c.SPublish)
		}
	}
	return func() {
		cancel()
		publishers.Wait()
		c.Close()
	}
}
