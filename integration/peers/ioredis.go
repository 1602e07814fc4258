package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
)

// One connection of ioredis, as most programs in JavaScript have it. Needs Node.js and npm.

//go:embed ioredis.js
var ioredisScript []byte

// ioredisResult is what ioredis.js prints.
type ioredisResult struct {
	OpsPerS float64 `json:"ops_per_s"`
	busy    *busy
}

func (c *cluster) byIoredis(ctx context.Context, load string) (r ioredisResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.lab.duration+loadSlack)
	defer cancel()
	cmd, err := c.nodeJS(ctx, ioredisScript, load)
	if err != nil {
		return r, err
	}
	meanwhile := watchBusy()
	out, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("the load by ioredis: %w", err)
	}
	r.busy = meanwhile()
	return r, json.Unmarshal(out, &r)
}

func ioredisLoads() []measure {
	return ioredisCases("64 callers, 10 % writes", "1,000 INCR of one key", "300 pairs of SET and GET")
}

// distanceLoads are slow unless the callers of a connection share their round trips between nodes.
func distanceLoads() []measure {
	return ioredisCases("64 callers, MULTI", "64 callers, PUBLISH", "64 callers, SET with MGET")
}

// ioredisCases returns the loads that have these names in ioredis.js.
func ioredisCases(names ...string) (list []measure) {
	for _, name := range names {
		list = append(list, measure{name, []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			r, err := c.byIoredis(ctx, name)
			return []reading{{opsPerS, r.OpsPerS, r.busy}}, err
		}})
	}
	return list
}
