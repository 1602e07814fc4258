package server

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
)

func TestOneNodeReportsTheForecast(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 3, Groups: 1})
	text := awaitSums(t, cluster.runningLocked(), map[string]float64{`forecast_samples{rule="(all)"}`: 0})
	if strings.Contains(text, "ringraft_forecast_hit_ratio") || strings.Contains(text, "ringraft_evicted_age_seconds") {
		t.Error("a cluster without reads has a forecast")
	}
	conn, err := redis.Dial("tcp", cluster.Redis()[1])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Do("CONFIG", "SET", "maxmemory-policy", "volatile-allstrings-lru"); err != nil {
		t.Fatal(err)
	}
	var keys, pairs []any
	for i := range 2000 {
		keys = append(keys, strconv.Itoa(i))
		pairs = append(pairs, keys[i], "v")
	}
	if _, err := conn.Do("MSET", pairs...); err != nil {
		t.Fatal(err)
	}
	var reader sync.WaitGroup
	defer reader.Wait()
	defer conn.Close()
	reader.Go(func() {
		for conn.Err() == nil {
			_, _ = conn.Do("MGET", keys...) // without reads, the figures below stay absent
		}
	})
	awaitSums(t, cluster.runningLocked(), map[string]float64{
		`forecast_hit_ratio{memory="0.5",rule="(all)"}`: 1, `forecast_hit_ratio{memory="4",rule="(default)"}`: 1,
	})
}
