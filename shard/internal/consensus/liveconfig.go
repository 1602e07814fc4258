package consensus

import (
	"errors"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// liveConfig changes the configuration of a running Raft. Raft's ReloadConfig cannot change LeaderLeaseTimeout, and refuses one above
// HeartbeatTimeout. So this type writes the atomic value from which Raft reads its configuration at each use. It replaces ReloadConfig.
// See docs/decisions/0009-raft-facts.md.
type liveConfig struct {
	mu    sync.Mutex    // for changes
	value *atomic.Value // of raft.Config
}

var errRaftVersion = errors.New("this version of hashicorp/raft is not supported; build with the one in Ringraft's go.mod")

// attach must succeed before the first change.
func (c *liveConfig) attach(r *raft.Raft) error {
	field := reflect.ValueOf(r).Elem().FieldByName("conf")
	if !field.IsValid() || field.Type() != reflect.TypeFor[atomic.Value]() {
		return errRaftVersion
	}
	c.value = (*atomic.Value)(field.Addr().UnsafePointer())
	if _, ok := c.value.Load().(raft.Config); !ok {
		return errRaftVersion
	}
	return nil
}

// change does not affect timers that Raft has already started.
func (c *liveConfig) change(edit func(*raft.Config)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conf := c.value.Load().(raft.Config)
	edit(&conf)
	c.value.Store(conf)
}
