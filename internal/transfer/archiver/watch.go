package archiver

import (
	"context"
	"errors"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/internal/transfer/archive"
)

// unsharedAfter is how many looks in a row must miss the coordinator's archive. A node may still remember one that was emptied.
const unsharedAfter = 3

// watch finds wrong credentials, and a directory that the nodes do not share, before a failover does.
func (a *Archiver) watch(ctx context.Context) {
	misses := 0
	for tasks.Pause(ctx, descriptorLife/2) {
		if a.cluster.Map().Epoch == 0 {
			continue
		}
		reply, _ := a.ask(ctx, a.cluster.Leader(metaGroup), call{}) // without an answer, there is nothing to compare
		_, err := a.find(ctx)
		if errors.Is(err, archive.ErrNoArchive) {
			err = nil
		}
		a.health.report(ctx, "reading the archive", err)
		switch {
		case err != nil || reply.Archive == "":
		case reply.Archive == a.foundID():
			misses = 0
		default:
			misses++
		}
		a.health.noteUnshared(misses >= unsharedAfter)
	}
}
