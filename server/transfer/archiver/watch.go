package archiver

import (
	"context"
	"errors"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

// unsharedAfter is how many looks in a row must miss the coordinator's archive. A node may still remember one that was emptied.
const unsharedAfter = 3

// watch finds wrong credentials, and a directory that the nodes do not share, before a failover does.
func (d *destination) watch(ctx context.Context) {
	misses := 0
	for tasks.Pause(ctx, descriptorLife/2) {
		if d.cluster.Map().Epoch == 0 {
			continue
		}
		reply, _ := d.ask(ctx, d.cluster.Leader(metaGroup), call{}) // without an answer, there is nothing to compare
		_, err := d.find(ctx)
		if errors.Is(err, archive.ErrNoArchive) {
			err = nil
		}
		d.health.report(ctx, "reading the archive", err)
		switch {
		case err != nil || reply.Archive == "":
		case reply.Archive == d.foundID():
			misses = 0
		default:
			misses++
		}
		d.health.noteUnshared(misses >= unsharedAfter)
	}
}
