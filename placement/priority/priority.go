// Package priority holds a node's replica-priority, which its flags, its fronts and cluster operations all change.
//
// Invariant: a value from [Setting.Set] is saved before it is used.
package priority

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// Setting is the priority of one node. The zero value has the default, and saves nothing. Any goroutine may use it.
type Setting struct {
	// Save keeps a value for the next start. It may be nil.
	Save func(priority int64) error

	offset atomic.Int64 // from the default
}

// Get returns the priority.
func (p *Setting) Get() int64 { return clusterop.DefaultPriority + p.offset.Load() }

// Use changes the priority to one that is saved already.
func (p *Setting) Use(priority int64) { p.offset.Store(priority - clusterop.DefaultPriority) }

// Set saves a priority, and uses it. After an error, the old one stays.
func (p *Setting) Set(priority int64) error {
	if p.Save != nil {
		err := p.Save(priority)
		if err != nil {
			return err
		}
	}
	p.Use(priority)
	return nil
}
