package shard

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// hotKeys returns the keys that the clients of this node read and write most.
func (n *Node) hotKeys() (hot op.NodeHotKeys) {
	if n.cfg.HotKeys != nil {
		hot = n.cfg.HotKeys()
	}
	hot.Node = n.cfg.ID
	return hot
}

// allHotKeys asks all nodes. Those that do not answer are missing.
func (n *Node) allHotKeys(ctx context.Context) []op.NodeHotKeys {
	nodes := meta.NodeIDs(n.Map())
	all := make([]op.NodeHotKeys, len(nodes))
	inParallel(nodes, func(i int, node string) {
		var hot op.NodeHotKeys
		if n.askAny(ctx, node, callHotKeys, struct{}{}, &hot) == nil {
			all[i] = hot
		}
	})
	return slices.DeleteFunc(all, func(hot op.NodeHotKeys) bool { return hot.Node == "" })
}
