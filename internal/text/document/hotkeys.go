package document

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// HotKeys are the keys that clients read and write most, over all nodes.
type HotKeys struct {
	Load
	Nodes []NodeLoad `json:"nodes"`
	Keys  []HotKey   `json:"keys"` // the hottest first
}

// Load is a number of requests per second.
type Load struct {
	Reads  int64 `json:"reads_per_s"`
	Writes int64 `json:"writes_per_s"`
}

// NodeLoad is the load of a node.
type NodeLoad struct {
	Node string `json:"node"`
	Load
}

// HotKey is a key, and where clients ask for it.
type HotKey struct {
	KeyField
	Load
	Pinned bool       `json:"pinned"`
	Nodes  []NodeLoad `json:"nodes"` // those that were asked for it
}

// NewHotKeys puts together what the nodes tell.
func NewHotKeys(nodes []clusterop.NodeHotKeys) HotKeys {
	doc := HotKeys{Nodes: []NodeLoad{}, Keys: []HotKey{}}
	at := map[string]int{} // in doc.Keys
	for _, n := range nodes {
		load := newLoad(n.Reads, n.Writes)
		doc.add(load)
		doc.Nodes = append(doc.Nodes, NodeLoad{n.Node, load})
		for _, k := range n.Keys {
			i, known := at[string(k.Key)]
			if !known {
				i = len(doc.Keys)
				at[string(k.Key)] = i
				doc.Keys = append(doc.Keys, HotKey{KeyField: NewKey(k.Key), Pinned: k.Pinned, Nodes: []NodeLoad{}})
			}
			if load := newLoad(k.Reads, k.Writes); load != (Load{}) {
				doc.Keys[i].add(load)
				doc.Keys[i].Nodes = append(doc.Keys[i].Nodes, NodeLoad{n.Node, load})
			}
		}
	}
	slices.SortStableFunc(doc.Keys, func(a, b HotKey) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) })
	return doc
}

func newLoad(reads, writes float64) Load {
	return Load{int64(math.Round(reads)), int64(math.Round(writes))}
}

func (l *Load) add(more Load) { l.Reads, l.Writes = l.Reads+more.Reads, l.Writes+more.Writes }
