package main

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

func idleness(groups int) []measure {
	return []measure{{fmt.Sprintf("%d groups", groups), []string{cpu, memory}, idle}}
}

// idle reads what the nodes use while nobody asks anything.
func idle(ctx context.Context, c *cluster) ([]reading, error) {
	tasks.Pause(ctx, idleSettle)
	e, err := c.idleFor(ctx, max(c.lab.duration, idleLeast))
	if err != nil {
		return nil, err
	}
	after, err := c.usage()
	return []reading{{cpu, 100 * e.cores(), e.busy}, {memory, float64(after.rss) / 1e6, e.busy}}, err
}
