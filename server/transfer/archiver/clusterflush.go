package archiver

import (
	"slices"
	"time"
)

// flushGap is how long a client may take from one master to the next.
const flushGap = 10 * time.Second

// clusterFlush is a flush that a cluster client sends to each master. A point for each would leave before-flush with the keys of the last.
type clusterFlush struct {
	point   int64 // the time of its restore point
	masters []string
	last    time.Time // when the last of them began
}

func (f *clusterFlush) continuesWith(master string) bool {
	return master != "" && time.Since(f.last) < flushGap && !slices.Contains(f.masters, master)
}

// add ignores a flush of all groups.
func (f *clusterFlush) add(master string) {
	if master != "" {
		f.masters = append(f.masters, master)
		f.last = time.Now()
	}
}
