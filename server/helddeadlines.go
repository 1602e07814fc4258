package server

import (
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/transport/caller"
)

// statMigration looks at the progress of a move from Redis, for a helddeadline.Guard. A replica on this node answers without a request.
func (n *Node) statMigration() (res op.Result) {
	stat := op.Stat{Key: database.Key(database.MigrationDB, []byte(database.MigrationName))}
	m := n.shard.Map()
	if m.Epoch == 0 || n.cfg.Witness {
		return res
	}
	group := m.GroupOf(m.SlotOf(stat.Key))
	isLocal := n.shard.Replicas().View(n.ctx, group, stat.Key, 0, 0, func(v op.GroupView) { res = stat.Read(v) })
	if isLocal {
		return res
	}
	return n.caller.Do(n.ctx, stat, caller.Options{User: access.System}.At(op.Local))
}
