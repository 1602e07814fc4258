package transfer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
)

// Evictions counts the keys that full groups drop during a load, which no reply shows. Those that other clients displace count too.
// Any goroutine may use it.
type Evictions struct {
	status func(context.Context) ([]op.NodeStatus, error)

	mu      sync.Mutex // is held during a look
	before  map[replica]uint64
	evicted map[uint64]int64 // by group
	looked  time.Time
}

type replica struct {
	node  string
	group uint64
}

// WatchEvictions begins with a status of all nodes. status returns later ones.
func WatchEvictions(nodes []op.NodeStatus, status func(context.Context) ([]op.NodeStatus, error)) *Evictions {
	e := &Evictions{status: status, before: map[replica]uint64{}, evicted: map[uint64]int64{}}
	e.noteLocked(nodes)
	return e
}

func (e *Evictions) noteLocked(nodes []op.NodeStatus) {
	for _, n := range nodes {
		for _, r := range n.Replicas {
			at := replica{n.Node, r.Group}
			before, known := e.before[at]
			switch {
			case !known:
				e.before[at] = r.Evicted
			case r.Evicted > before: // a node that restarts counts anew
				e.evicted[r.Group] = max(e.evicted[r.Group], int64(r.Evicted-before))
			}
		}
	}
}

// Count returns what was evicted since the beginning, or nil. It asks the nodes unless it has done so within maxAge.
func (e *Evictions) Count(ctx context.Context, maxAge time.Duration) (*Evicted, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.looked) >= maxAge {
		nodes, err := e.status(ctx)
		if err != nil {
			return nil, err
		}
		e.looked = time.Now()
		e.noteLocked(nodes)
	}
	if len(e.evicted) == 0 {
		return nil, nil
	}
	found := &Evicted{Groups: slices.Sorted(maps.Keys(e.evicted))}
	for _, keys := range e.evicted {
		found.Keys += keys
	}
	return found, nil
}

// Evicted says how many keys were evicted, and where. As an error, it matches [ErrTooSmall].
type Evicted struct {
	Keys   int64
	Groups []uint64
}

func (e *Evicted) Error() string {
	if len(e.Groups) == 1 {
		return fmt.Sprintf("%v: group %d or a quota in it is full, and has evicted %d keys", ErrTooSmall, e.Groups[0], e.Keys)
	}
	return fmt.Sprintf("%v: %d groups or their quotas are full, and have evicted %d keys", ErrTooSmall, len(e.Groups), e.Keys)
}

func (e *Evicted) Is(target error) bool { return target == ErrTooSmall }
