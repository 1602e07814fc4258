package process

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// causalBackups checks the order of writes in backups. A fault may prevent a backup.
func causalBackups(c *livecluster.Cluster) feature {
	var writes workload.BackupChain
	return feature{activities: []activity{
		{1, func(ctx context.Context, cl *client.Client, _ *rand.Rand) { writes.Extend(ctx, cl) }},
		{1, func(ctx context.Context, _ *client.Client, _ *rand.Rand) {
			if think(ctx, 20*time.Second) != nil {
				return
			}
			if numbers, err := workload.SavedNumbers(ctx, c.Client); err == nil {
				if err := workload.CheckChain(numbers); err != nil {
					c.T.Error(err)
				}
			}
		}},
	}}
}
