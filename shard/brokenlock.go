package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// breaking notes that an operator has taken a lock away from its holder, in the log of the node and in the events of the cluster.
type breaking struct {
	op.Replier
	group *group
	lock  meta.BrokenLock
}

func (b breaking) Reply(res op.Result) {
	if !res.Found {
		b.Replier.Reply(res)
		return
	}
	log := b.group.log.With("lock", b.lock.Name, "token", b.lock.Token)
	log.Info("lock broken: it was taken away from its holder")
	res.Detail = nil // Reply must not keep it
	note := func() {
		if err := b.group.meta.noteBroken(b.group.ctx, b.lock); err != nil {
			log.Warn("the events of the cluster lack the broken lock", "err", err)
		}
		b.Replier.Reply(res)
	}
	if !b.group.background.Start(note) {
		b.Replier.Reply(res) // the node is stopping
	}
}

// noteTime is how long whoever breaks a lock waits until that is among the events of the cluster.
const noteTime = time.Second

// noteBroken adds a broken lock to the events of the cluster.
func (m *metaReplica) noteBroken(ctx context.Context, b meta.BrokenLock) error {
	if !compat.At(m.current().FeatureLevel).BrokenLocks {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, noteTime)
	defer cancel()
	return asError(m.changeRepeatedly(ctx, meta.Command{Broken: &b}).Err())
}
