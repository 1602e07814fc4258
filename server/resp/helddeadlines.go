package resp

import (
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// screensKeys reports whether the connection's commands must pass refuseOverdue, which blocks.
func (c *conn) screensKeys() bool {
	return c.server.cfg.Held.Stalled() && c.session.Label().Name != helddeadline.ClientName
}

// refuseOverdue refuses a command whose key only a stalled move keeps alive. DEL and UNLINK may remove such a key.
func (c *conn) refuseOverdue(q command.Request) error {
	if q.Has(command.Deletes) {
		return nil
	}
	c.pipeline.Flush()
	ctx, cancel := c.session.Time.Usual()
	defer cancel()
	for keys := range slices.Chunk(q.KeyArgs(), op.MaxKeys) {
		stat := op.MStat{Keys: keys}
		res := c.server.cfg.Cluster.Do(ctx, stat, caller.Options{User: access.System})
		if res.Err != nil { // the command reports its own
			continue
		}
		res = c.server.cfg.Held.Screen(stat, res)
		if res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
	}
	return nil
}
