package meta

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
)

// Group is the id of the group that owns the cluster map.
const Group = 0

// State is the state of the meta group: the cluster map, and what has happened to the cluster. One goroutine uses it at a
// time, but any may call EventsAfter and Cluster.
type State struct {
	changed   func(placement.Map) // called with each new map
	current   placement.Map       // its epoch is 0 if there is none yet
	history   history
	replaced  replaced.Values
	published atomic.Pointer[replaced.Cluster] // current and replaced
}

// NewState returns a state without a map. It calls changed with each new map, from Apply, so changed must not block.
func NewState(changed func(placement.Map)) *State { return &State{changed: changed} }

// Map returns the cluster map. Its epoch is 0 if there is none yet.
func (s *State) Map() placement.Map { return s.current }

// EventsAfter returns the events with a number above a given one. Any goroutine may call it.
func (s *State) EventsAfter(number uint64) []placement.Event { return s.history.after(number) }

// Cluster returns the map with the values that it has replaced. Any goroutine may call it.
func (s *State) Cluster() replaced.Cluster {
	if c := s.published.Load(); c != nil {
		return *c
	}
	return replaced.Cluster{}
}

func (s *State) publish() { s.published.Store(&replaced.Cluster{Map: s.current, Values: s.replaced}) }

// Recover replaces the map without the log, after the meta group has lost its majority. now is in ms since the Unix epoch.
func (s *State) Recover(next placement.Map, now int64) {
	if compat.At(next.FeatureLevel).ClusterEvents {
		s.history.add(placement.EventsBetween(s.current, next, "the others have lost their majority"), now)
	}
	s.current = next
	s.publish()
}

// document is the encoded state. Before feature level op.ClusterEvents, it is the map alone.
type document struct {
	placement.Map
	Events   []placement.Event `codec:"events,omitempty"`
	Replaced replaced.Values   `codec:"replaced,omitempty"`
}

func (s *State) set(m placement.Map) {
	s.current = m
	s.changed(m)
}

// Apply applies a command and returns a [Result]. If a command cannot be decoded, every replica
// refuses it in the same way.
func (s *State) Apply(command []byte) any {
	var c Command
	next := s.current
	err := op.DecodeDetail(command, &c)
	if err == nil && c.unmet(next, s.replaced) {
		return Result{Epoch: next.Epoch, Unmet: true}
	}
	if err == nil {
		next, err = c.Apply(next)
	}
	if err != nil {
		p := Failed(Refusal(err))
		p.Epoch = s.current.Epoch
		return p
	}
	s.replaced = c.recordIn(s.replaced, s.current, next)
	if next.Epoch != s.current.Epoch {
		if compat.At(next.FeatureLevel).ClusterEvents {
			s.history.add(placement.EventsBetween(s.current, next, c.Why), c.Time)
		}
		s.set(next)
	}
	s.publish()
	if b := c.Broken; b != nil {
		s.history.addOnce(placement.Event{Kind: placement.LockBroken, Lock: b.Name, Token: b.Token}, c.Time)
	}
	if u := c.Undo; u != nil {
		s.history.add([]placement.Event{{Kind: placement.UndoBegun, User: u.User, Value: u.Note}}, c.Time)
	}
	if c.Handover != nil {
		s.history.addHandover(*c.Handover, c.Time)
	}
	if c.Flush != nil {
		s.history.addFlush(*c.Flush, c.Time)
		return Result{Epoch: next.Epoch, Rules: next.Rules}
	}
	return Result{Epoch: next.Epoch, Restored: next.Restored}
}

// Encode returns the state.
func (s *State) Encode() []byte {
	return op.EncodeDetail(document{s.current, s.history.all(), s.replaced})
}

// Decode decodes a state and checks it.
func (s *State) Decode(encoded []byte) (install func(), err error) {
	var d document
	if err = op.DecodeDetail(encoded, &d); err == nil && d.Epoch != 0 {
		err = d.Check()
	}
	return func() {
		s.history.set(d.Events)
		s.replaced = d.Replaced
		s.set(d.Map)
		s.publish()
	}, err
}
