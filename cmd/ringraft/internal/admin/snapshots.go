package admin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// snapshotTransfers returns the snapshots that are on their way, by receiver and group.
func snapshotTransfers(answers []clusterop.NodeStatus) (all []clusterop.SnapshotTransfer) {
	for _, node := range answers {
		all = append(all, node.Snapshots...)
	}
	slices.SortFunc(all, func(a, b clusterop.SnapshotTransfer) int {
		return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.Group, b.Group), cmp.Compare(a.From, b.From))
	})
	return all
}

// snapshotLines leaves out the running transfers that the line of a move shows.
func (doc StatusDocument) snapshotLines() (lines []string) {
	for _, t := range doc.Snapshots {
		shows := func(c changeDocument) bool { return c.Group == t.Group && c.To == t.To && c.Size > 0 }
		if t.Interrupted || !slices.ContainsFunc(doc.Changes, shows) {
			lines = append(lines, describeSnapshot(t))
		}
	}
	return lines
}

func describeSnapshot(t clusterop.SnapshotTransfer) string {
	group := fmt.Sprint("group ", t.Group)
	if t.Group == 0 {
		group = "the meta group"
	}
	line := fmt.Sprintf("%s receives a snapshot of %s from %s: %s", t.To, group, t.From, partOf(t.Sent, t.Size))
	if t.Interrupted {
		line += ", interrupted until the link is back"
	}
	return line
}
