package main

import (
	"context"
	"fmt"
	"time"
)

func idleness(groups int) []measure {
	return []measure{{fmt.Sprintf("%d groups", groups), []string{cpu, memory}, idle}}
}

// idle reads what the nodes use while nobody asks anything.
func idle(ctx context.Context, c *cluster) ([]reading, error) {
	pause(ctx, idleSettle)
	before, err := c.usage()
	if err != nil {
		return nil, err
	}
	meanwhile := watchBusy()
	start := time.Now()
	pause(ctx, max(c.lab.duration, idleLeast))
	took, b := time.Since(start), meanwhile()
	after, err := c.usage()
	if err != nil {
		return nil, err
	}
	return []reading{
		{cpu, 100 * float64(after.cpu-before.cpu) / float64(took), b},
		{memory, float64(after.rss) / 1e6, b},
	}, ctx.Err()
}
