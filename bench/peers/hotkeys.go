package main

import (
	"context"
	"encoding/json"
	"time"
)

// One key gets nine of ten reads of a cluster of five nodes. After a few seconds, all nodes should serve about as many.

const (
	hotKey     = "90 % of reads on one key, 64 clients"
	hotWait    = 3 * time.Second // until the reads are spread
	hotLooks   = 5               // a second apart
	toTheMean  = "× the mean, the busiest node"
	mostToMean = 1.3
)

func hotReads() []measure {
	return []measure{{hotKey, []string{opsPerS, p99, toTheMean}, func(ctx context.Context, c *cluster) ([]reading, error) {
		var ratios []float64
		// With this exponent, the first key gets 90 %.
		r, err := c.loadDuring(ctx, time.Minute, func(ctx context.Context) error {
			pause(ctx, hotWait-warmup-loadStarts)
			for range hotLooks {
				pause(ctx, time.Second)
				ratio, err := c.busiestNode(ctx)
				if err != nil {
					return err
				}
				ratios = append(ratios, ratio)
			}
			return nil
		}, "--op", "get", "--clients", "64", "--keys", "1000", "--zipf", "3.62")
		if err != nil {
			return nil, err
		}
		return []reading{r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99), r.read(toTheMean, median(ratios))}, nil
	}}}
}

// busiestNode returns how many times as many reads the busiest node serves as the mean of all.
func (c *cluster) busiestNode(ctx context.Context) (float64, error) {
	out, err := c.ask(ctx, "hotkeys", "-o", "json")
	if err != nil {
		return 0, err
	}
	var hot struct {
		Nodes []struct {
			Reads float64 `json:"reads_per_s"`
		} `json:"nodes"`
	}
	if err := json.Unmarshal(out, &hot); err != nil {
		return 0, err
	}
	var most, sum float64
	for _, n := range hot.Nodes {
		most, sum = max(most, n.Reads), sum+n.Reads
	}
	return most * float64(len(hot.Nodes)) / max(1, sum), nil
}
