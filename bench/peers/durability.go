package main

import (
	"context"
	"strconv"
)

// The setting durability: writes of the same cluster with each of its values, in turn.

func durabilities() []string { return []string{"disk", "os", "memory"} }

func durableCase(durability string, clients int) string {
	return durability + ", " + strconv.Itoa(clients) + " clients"
}

func durableWrites(clients ...int) []measure {
	var list []measure
	for _, n := range clients {
		for _, d := range durabilities() {
			list = append(list, measure{durableCase(d, n), []string{opsPerS, p50, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
				if err := c.tell(ctx, "cluster", "config", "set", "durability", d); err != nil {
					return nil, err
				}
				r, err := c.load(ctx, c.lab.duration, warmup, "--op", "set", "--clients", strconv.Itoa(n))
				return []reading{r.read(opsPerS, r.OpsPerS), r.read(p50, r.P50), r.read(p99, r.P99)}, err
			}})
		}
	}
	return list
}

func durableTargets() []target {
	of := func(d string) key { return key{rowDurability, durableCase(d, 64), ringraft, opsPerS} }
	return []target{
		{"writes that survive processes, 64 clients, to those on disk", of("os"), of("disk"), 0},
		{"writes in memory, 64 clients, to those on disk", of("memory"), of("disk"), 2},
	}
}
