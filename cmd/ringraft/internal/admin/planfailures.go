package admin

import (
	"fmt"
	"math"
	"time"

	"github.com/ringraft/ringraft/placement"
)

// failureOutlook is what the loss of nodes means for a planned cluster.
type failureOutlook struct {
	// CopySeconds is how long the other members of a lost node's copyset need to send its replicas, at the default move-rate.
	CopySeconds int64 `json:"copy_seconds"`
	Pairs       int   `json:"pairs"`
	FatalPairs  int   `json:"fatal_pairs"` // whose failure stops a group
}

// failures returns nil if no other node could replace a lost one, or if no cluster is so large.
func (l load) failures(nodes, groups int, logical float64) *failureOutlook {
	replicas := int(l.copies)
	if replicas == 1 || nodes <= replicas || nodes > placement.MaxNodes {
		return nil
	}
	members := make(placement.Nodes, nodes)
	for i := range members {
		members[i].ID = fmt.Sprint("n", i)
	}
	first, err := placement.New("plan", members, groups, replicas, placement.Settings{})
	if err != nil { // for an even number of replicas
		return nil
	}
	senders := min(replicas-1, nodes-replicas)
	seconds := logical * l.copies / float64(nodes) / float64(senders) / float64(first.Settings.Speed())
	outlook := &failureOutlook{CopySeconds: int64(math.Ceil(seconds)), Pairs: nodes * (nodes - 1) / 2}
	if replicas == 3 {
		outlook.FatalPairs = placement.SharingPairs(first)
	}
	return outlook
}

func (f *failureOutlook) String() string {
	return fmt.Sprintf("A lost node is copied in %v at the default move-rate.\nOf the %d pairs of nodes, %d would stop a group if both failed.",
		time.Duration(f.CopySeconds)*time.Second, f.Pairs, f.FatalPairs)
}
