package shard

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// hotKeys returns the keys that the clients of this node read and write most.
func (a *admin) hotKeys() (hot op.NodeHotKeys) {
	if a.ownHotKeys != nil {
		hot = a.ownHotKeys()
	}
	hot.Node = a.self
	return hot
}

// allHotKeys asks all nodes. Those that do not answer are missing.
func (a *admin) allHotKeys(ctx context.Context) []op.NodeHotKeys {
	nodes := meta.NodeIDs(*a.current())
	all := make([]op.NodeHotKeys, len(nodes))
	inParallel(nodes, func(i int, node string) {
		var hot op.NodeHotKeys
		if a.ask(ctx, node, callHotKeys, struct{}{}, &hot) == nil {
			all[i] = hot
		}
	})
	return slices.DeleteFunc(all, func(hot op.NodeHotKeys) bool { return hot.Node == "" })
}
