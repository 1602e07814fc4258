package server

import (
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/internal/backlog"
	"github.com/ringraft/ringraft/server/internal/retention"
	"github.com/ringraft/ringraft/transport/caller"
)

func (n *Node) backlogConfig() backlog.Config {
	return backlog.Config{Replicas: n.shard.Replicas(), Map: n.shard.Map, Clock: n.wallMillis}
}

func (n *Node) trimOutboxes() {
	retention.Trimmer{
		Node: n.backlogConfig(), Client: direct.Within(n.caller, new(caller.Seen), access.System), Use: n.shard.Front().RecordUse, Log: n.log,
		Led: func() []uint64 { return ledGroups(n.shard.Status()) },
	}.Run(n.ctx)
}
