package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
)

func TestSimAvailableReadsAreStaleOnlyWhileCutOff(t *testing.T) {
	t.Parallel()
	const keys = 40
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 6)
		write := func(value string) {
			time.Sleep(5 * time.Second) // for elections
			for i := range keys {
				if _, err := c.From("n2").Set(t.Context(), strconv.Itoa(i), []byte(value)); err != nil {
					t.Fatal(err)
				}
			}
		}
		read := func(want string, wantStale bool) {
			t.Helper()
			begun := time.Now()
			for i := range keys {
				ctx, stale := client.TrackStale(t.Context())
				v, err := c.From("n1").Get(ctx, strconv.Itoa(i), client.At(client.Available))
				if err != nil || string(v.Bytes) != want || stale() != wantStale {
					t.Fatalf("key %d: %q, stale %v, %v; want %q, stale %v", i, v.Bytes, stale(), err, want, wantStale)
				}
			}
			if took := time.Since(begun); took > time.Second {
				t.Errorf("the reads took %v of fake time; want one wait for all groups", took)
			}
		}
		write("old")
		read("old", false)
		time.Sleep(time.Second)
		c.Fabric.Isolate("n1")
		write("new")
		read("old", true)
		c.Fabric.HealAll()
		time.Sleep(20 * time.Second)
		read("new", false)
		var fallbacks uint64
		for _, r := range c.StatusOf("n1").Replicas {
			fallbacks += r.Fallbacks
		}
		if fallbacks != keys {
			t.Errorf("%d reads at level Fallback, want %d", fallbacks, keys)
		}
	})
}

func TestSimRedisClientsReadWithoutAMajority(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		fronts := &simFronts{cluster: simcluster.New(t, 3, 4)}
		fronts.serve()
		before := fronts.dial("n1")
		defer before.Socket.Close()
		large := "SADD large"
		for i := range 2000 {
			large += fmt.Sprint(" ", i)
		}
		for _, line := range []string{"MSET a 1 b 2 c 3", "HSET h f v", "SADD small 7 x", large} {
			before.Must(t, strings.Fields(line)...)
		}
		reads := []string{"GET a", "GET b", "GET none", "GET h", "MGET a b c", "EXISTS a b c", "HGETALL h", "SINTER small large", "DUMP large", "SCAN 0", "TTL c"}
		var want []string
		for _, line := range reads {
			reply, _ := before.Do(strings.Fields(line)...)
			want = append(want, reply)
		}
		time.Sleep(time.Second)
		fronts.cluster.Halt("n2")
		fronts.cluster.Halt("n3")
		time.Sleep(time.Second)

		conn, begun := fronts.dial("n1"), time.Now()
		defer conn.Socket.Close()
		conn.Must(t, "READMODE", "available")
		if _, err := fmt.Fprint(conn.Socket, strings.Join(reads, "\r\n"), "\r\n"); err != nil {
			t.Fatal(err)
		}
		for i, line := range reads {
			if got, err := conn.Read(); err != nil || got != want[i] {
				t.Errorf("%s: %.80q, %v; want %.80q", line, got, err, want[i])
			}
		}
		if took := time.Since(begun); took > time.Second {
			t.Errorf("the pipeline took %v of fake time; want one wait for all reads", took)
		}
		conn.Must(t, "MULTI")
		conn.Must(t, "GET", "a")
		for _, line := range []string{"EXEC", "WATCH a", "SETNX a 2", "SINTERSTORE none small nothing", "EVAL return(redis.call('get','a')) 1 a", "EVAL_RO return(redis.call('get','a')) 1 a"} {
			if got, err := conn.Do(strings.Fields(line)...); err != nil || !strings.HasPrefix(got, "-") {
				t.Errorf("%s: %q, %v; want an error, since it must not use old data", line, got, err)
			}
		}
	})
}
