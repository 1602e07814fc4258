package redisclients

import (
	"os/exec"
	"strconv"
	"sync"
	"testing"

	"github.com/redis/rueidis"
)

// rueidisShared has many callers share one connection, as programs with Lettuce do: each sees its own
// order, and another node shows what was answered.
func rueidisShared(t *testing.T, d *dev) {
	connect := func(node int) rueidis.Client {
		o := rueidisOptions(d.address(node))
		o.ForceSingleClient, o.AlwaysPipelining, o.PipelineMultiplex = true, true, -1
		c, err := rueidis.NewClient(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	here, there := connect(1), connect(2)
	var callers sync.WaitGroup
	for caller := range 64 {
		callers.Go(func() {
			key := "shared:" + strconv.Itoa(caller)
			for i := range 50 {
				commands := rueidis.Commands{
					here.B().Set().Key(key).Value(strconv.Itoa(i)).Build(), here.B().Incr().Key(key).Build(), here.B().Get().Key(key).Build(),
				}
				answers := here.DoMulti(t.Context(), commands...)
				got, err := answers[2].AsInt64()
				if err != nil || got != int64(i+1) {
					t.Errorf("round %d of %s: %d, %v", i, key, got, err)
					return
				}
				if got, err := there.Do(t.Context(), there.B().Get().Key(key).Build()).AsInt64(); err != nil || got != int64(i+1) {
					t.Errorf("round %d of %s at another node: %d, %v", i, key, got, err)
					return
				}
			}
		})
	}
	callers.Wait()
}

// nodeJSShared does the same with ioredis and node-redis.
func nodeJSShared(t *testing.T, d *dev) {
	cmd := exec.CommandContext(t.Context(), "node", "shared.js", d.port(1), d.port(2))
	cmd.Dir = needPackages(t)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// nodeJSCachedCounter counts to 300 at each node, with the client-side cache of node-redis.
func nodeJSCachedCounter(t *testing.T, d *dev) {
	cmd := exec.CommandContext(t.Context(), "node", "cached-counter.js", d.port(1), d.port(2), d.port(3))
	cmd.Dir = needPackages(t)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
