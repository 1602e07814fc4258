package clusterop

// SnapshotTransfer is a snapshot on its way from one node to another.
type SnapshotTransfer struct {
	Group uint64 `codec:"group" json:"group"` // 0 is the meta group
	From  string `codec:"from" json:"from"`
	To    string `codec:"to" json:"to"`
	// Sent can include bytes that are still in the network, so it can fall a little after a break.
	Sent int64 `codec:"sent" json:"sent_bytes"`
	Size int64 `codec:"size" json:"total_bytes"`
	// Interrupted says that its connection has broken, and that it continues when there is a new one.
	Interrupted bool `codec:"interrupted,omitempty" json:"interrupted"`
}
