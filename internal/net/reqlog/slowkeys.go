package reqlog

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const (
	// Reported is how many of its last slow requests a node reports to the dashboard.
	Reported = 10
	// A slow request keeps up to keptKeys whole keys, with op.MaxKey bytes together.
	keptKeys = 3
)

// Keys are the first keys of a request.
type Keys struct {
	first [][]byte
	more  int
}

// FirstKeys copies some of the keys.
func FirstKeys(all ...[]byte) (kept Keys) {
	size := 0
	for _, key := range all {
		if len(key) == 0 { // a request without a key
			continue
		}
		size += len(key)
		if len(kept.first) == keptKeys || size > op.MaxKey {
			kept.more++
			continue
		}
		kept.first = append(kept.first, bytes.Clone(key))
	}
	return kept
}

func (l *Log) slowKeys() (all []clusterop.SlowKeys) {
	for _, r := range l.Last(Reported) {
		all = append(all, clusterop.SlowKeys{ID: r.ID, Keys: r.Keys.first, More: r.Keys.more})
	}
	return all
}
