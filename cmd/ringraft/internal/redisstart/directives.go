package redisstart

import (
	"context"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/server/startup"
)

// Users and settings belong to the cluster, where an operator may have changed them. So a node applies only the directives that were
// edited since its last start, and none whose value the cluster has already replaced.

// directives are values by the name of their user or setting.
type directives map[string]string

// No directive has these values.
const (
	unapplied  = "(unapplied)"  // the next start must apply it
	unrecorded = "(unrecorded)" // release 1.2 has applied it, so the cluster's value is at least as new
)

func (d directives) names() []string { return slices.Sorted(maps.Keys(d)) }

func (d directives) addMissing(names []string, value string) {
	for _, name := range names {
		if _, known := d[name]; !known {
			d[name] = value
		}
	}
}

// edits returns the names that were added, changed or removed in a later configuration.
func (d directives) edits(later directives) (names []string) {
	for name, value := range later {
		last, known := d[name]
		if !known || last != value && last != unrecorded {
			names = append(names, name)
		}
	}
	for name := range d {
		if _, kept := later[name]; !kept {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// hasJustJoined reports whether the node has a new data directory in a cluster that was formed without it.
func (s *state) hasJustJoined(ctx context.Context, node startup.Node) (bool, error) {
	if !s.New {
		return false, nil
	}
	if err := node.Ready(ctx); err != nil {
		return false, err
	}
	self, known := node.Map().Node(node.ID)
	return !known || self.Joined != 0, nil
}
