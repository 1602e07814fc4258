package server

import (
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/text/document"
)

// dashboardKeys has the names of keys, which can be secrets. So they are not in dashboardState, which every user gets.
type dashboardKeys struct {
	document.HotKeys
	Slow []dashboardSlowKeys `json:"slow"`
}

type dashboardSlowKeys struct {
	Node string              `json:"node"`
	ID   int64               `json:"id"`
	Keys []document.KeyField `json:"keys"`
	More int                 `json:"more"`
}

func slowKeysOf(nodes []clusterop.NodeHotKeys) []dashboardSlowKeys {
	all := []dashboardSlowKeys{}
	for _, node := range nodes {
		for _, request := range node.Slow {
			shown := dashboardSlowKeys{Node: node.Node, ID: request.ID, Keys: []document.KeyField{}, More: request.More}
			for _, key := range request.Keys {
				shown.Keys = append(shown.Keys, document.NewKey(key))
			}
			all = append(all, shown)
		}
	}
	return all
}
