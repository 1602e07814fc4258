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

func ioredisLoads() (list []measure) {
	for _, name := range []string{"64 callers, 10 % writes", "1,000 INCR of one key", "300 pairs of SET and GET"} {
		list = append(list, measure{name, []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			r, err := c.byIoredis(ctx, name)
			return []reading{{opsPerS, r.OpsPerS, r.busy}}, err
		}})
	}
	return list
}
