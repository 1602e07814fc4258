package exec

import (
	"context"

	"github.com/ringraft/ringraft/transport/caller"
)

// finisher is Replicas of a node that acknowledges transactions before all their groups have applied them.
type finisher interface {
	AwaitFinished(ctx context.Context) (indexes map[uint64]uint64)
}

// AwaitFinished waits until the groups' leaders have applied all commits so far, or ctx ends. Then a replica that has reached the indexes
// in seen shows its client's writes at any read level.
func (x *Executor) AwaitFinished(ctx context.Context, seen *caller.Seen) {
	node, finishes := x.cfg.Replicas.(finisher)
	if !finishes {
		return
	}
	for group, index := range node.AwaitFinished(ctx) {
		if seen.Newest(group) != 0 {
			seen.Note(group, index)
		}
	}
}
