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

// possiblePerS is 64 commands in the median time of a SET. One connection cannot do more, since its answers come in order.
const possiblePerS = "ops/s possible"

func ioredisLoads() []measure {
	list := []measure{{fewWrites, []string{opsPerS, possiblePerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := c.byIoredis(ctx, fewWrites)
		return []reading{{opsPerS, r.OpsPerS, r.busy}, {possiblePerS, 1000 * 64 / r.Set, r.busy}}, err
	}}}
	for _, name := range []string{oneCounter, pairsOfKeys} {
		list = append(list, measure{name, []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			r, err := c.byIoredis(ctx, name)
			return []reading{{opsPerS, r.OpsPerS, r.busy}}, err
		}})
	}
	return list
}

func ioredisTargets() []target {
	of := func(name, system, unit string) key { return key{rowIoredis, name, system, unit} }
	return []target{
		{"ioredis, " + fewWrites + ", to what is possible", of(fewWrites, ringraft, opsPerS), of(fewWrites, ringraft, possiblePerS), 0.9},
		{"ioredis, " + fewWrites + ", to redis", of(fewWrites, ringraft, opsPerS), of(fewWrites, redis, opsPerS), 0},
		{"ioredis, " + oneCounter + ", to redis", of(oneCounter, ringraft, opsPerS), of(oneCounter, redis, opsPerS), 0.5},
		{"ioredis, " + pairsOfKeys + ", to redis", of(pairsOfKeys, ringraft, opsPerS), of(pairsOfKeys, redis, opsPerS), 0.3},
	}
}

// ioredisResult is what ioredis.js prints.
type ioredisResult struct {
	OpsPerS float64 `json:"ops_per_s"`
	Set     float64 `json:"set_ms"` // median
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
