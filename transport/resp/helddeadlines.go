package resp

import (
	"slices"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/helddeadline"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// screensKeys reports whether the connection's commands must pass refuseOverdue, which blocks.
func (c *conn) screensKeys() bool {
	return c.server.cfg.Held.Stalled() && c.session.Label().Name != helddeadline.ClientName
}

// refuseOverdue refuses a command whose key only a stalled move keeps alive. DEL and UNLINK may remove such a key.
func (c *conn) refuseOverdue(q command.Request) error {
	if q.Name == "del" || q.Name == "unlink" {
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
