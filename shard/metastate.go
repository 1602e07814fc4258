package shard

import (
	"errors"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// metaGroup is the id of the group that owns the cluster map.
const metaGroup = 0

// metaCommand is an entry in the log of the meta group: one change of the cluster map, or no
// change, with which a leader begins its term.
type metaCommand struct {
	Init    *placement.Map  `codec:"init,omitempty"`
	Node    *placement.Node `codec:"node,omitempty"`
	Setting *setting        `codec:"setting,omitempty"`
	Prefer  *preference     `codec:"prefer,omitempty"`
	// Features is the new feature level, 0 for no change. It may be proposed only if all nodes read
	// this field, see Node.upgrade.
	Features uint64 `codec:"features,omitempty"`

	// These need feature level op.Elastic.
	Join    *placement.Node     `codec:"join,omitempty"`
	State   *nodeState          `codec:"state,omitempty"`
	Voters  []string            `codec:"voters,omitempty"` // of the meta group, as they are now
	Begin   *placement.Proposal `codec:"begin,omitempty"`
	End     *changeEnd          `codec:"end,omitempty"`
	Recover *op.Recover         `codec:"recover,omitempty"`
	Groups  int                 `codec:"groups,omitempty"` // how many there should be; needs feature level op.Splits
	// Readers needs feature level op.Readers.
	Readers *placement.ZoneReaders `codec:"readers,omitempty"`
	// Restore needs feature level op.WholeRestores.
	Restore *restoreStep `codec:"restore,omitempty"`
	// These need feature level op.Users.
	User     *access.Account `codec:"user,omitempty"`
	Revoke   bool            `codec:"revoke,omitempty"`
	LoseUser string          `codec:"lose_user,omitempty"`
	// UserBefore is the condition of these, see op.ChangeUser. It needs feature level op.UserChanges.
	UserBefore *access.Account `codec:"user_before,omitempty"`
	// Distrust needs feature level op.Revocation.
	Distrust *placement.Certificate `codec:"distrust,omitempty"`
	// Used needs feature level op.NodeCertificates.
	Used *placement.Certificate `codec:"used,omitempty"`
	// Broken needs feature level op.BrokenLocks. It changes only the history.
	Broken *brokenLock `codec:"broken,omitempty"`

	// Pin needs feature level op.Pins.
	Pin *pin `codec:"pin,omitempty"`

	// These need feature level op.MemoryRules. Flush changes only the history.
	Rule  *op.SetRule    `codec:"rule,omitempty"`
	Flush *op.BeginFlush `codec:"flush,omitempty"`

	// These need feature level op.ClusterEvents. The leader removes them below that.
	Time int64  `codec:"time,omitempty"` // of the leader, in ms since the Unix epoch
	Why  string `codec:"why,omitempty"`  // why a node or a change is given up
}

type pin struct {
	Key []byte `codec:"key"`
	End bool   `codec:"end,omitempty"`
}

type nodeState struct {
	Node  string `codec:"node"`
	State string `codec:"state"` // see op.SetNode
}

// changeEnd ends the change of a group.
type changeEnd struct {
	Group uint64 `codec:"group"`
	ID    uint64 `codec:"id"`
	Done  bool   `codec:"done"`         // otherwise it is given up
	At    uint64 `codec:"at,omitempty"` // of a split: the index of the parent's log at which the slots have left
	why   string // it is given up, if it is; see metaCommand
}

// restoreStep begins a restore, or ends one.
type restoreStep struct {
	End  uint64 `codec:"end,omitempty"` // the id of the one that ends, or 0
	Done bool   `codec:"done,omitempty"`
}

type setting struct {
	Name  string `codec:"name"`
	Value string `codec:"value"`
}

type preference struct {
	Group uint64 `codec:"group"`
	Node  string `codec:"node"`
}

// unmet reports whether the command has a condition that does not hold in a map.
func (c metaCommand) unmet(m placement.Map) bool {
	name := c.LoseUser
	if c.User != nil {
		name = c.User.Name
	}
	return c.UserBefore != nil && !access.Find(m.Users, name).Same(*c.UserBefore)
}

func (c metaCommand) apply(m placement.Map) (placement.Map, error) {
	if c.Init != nil && m.Epoch == 0 {
		if err := c.Init.Check(); err != nil {
			return m, err
		}
		m = *c.Init
	}
	if m.Epoch == 0 {
		return m, nil
	}
	var err error
	if c.Node != nil {
		m = m.WithNode(*c.Node)
		if err := m.Check(); err != nil {
			return m, err
		}
	}
	if c.Setting != nil {
		if m, err = m.WithSetting(c.Setting.Name, c.Setting.Value); err != nil {
			return m, err
		}
	}
	if c.Prefer != nil {
		if m, err = m.WithPreferred(c.Prefer.Group, c.Prefer.Node); err != nil {
			return m, err
		}
	}
	if c.Features != 0 {
		if m, err = m.WithFeatures(c.Features); err != nil {
			return m, err
		}
	}
	if m, err = c.applyOther(m); err != nil {
		return m, err
	}
	return m.WithLimits(), nil
}

// applyOther makes one of the remaining kinds of changes, and checks the map.
func (c metaCommand) applyOther(m placement.Map) (placement.Map, error) {
	var err error
	switch {
	case c.Join != nil:
		m, err = m.WithJoined(*c.Join)
	case c.State != nil && c.State.State == "removed":
		m, err = m.Dismiss(c.State.Node, c.Time)
	case c.State != nil:
		m, err = m.WithState(c.State.Node, nodeStates[c.State.State])
	case len(c.Voters) > 0:
		m = m.WithVoters(c.Voters)
	case c.Recover != nil:
		m, err = m.WithRecovered(c.Recover.Group, c.Recover.Node)
	case c.Groups != 0:
		m, err = m.WithGroups(c.Groups)
	case c.Begin != nil:
		m, err = m.WithChange(c.Begin.Group, c.Begin.Change)
	case c.End != nil:
		m = m.WithChild(c.End.Group, c.End.ID, c.End.Done, c.End.At)
	case c.Readers != nil:
		m, err = m.WithReaders(c.Readers.Zone, c.Readers.Count)
	case c.Rule != nil && c.Rule.Remove:
		m = m.WithoutRule(c.Rule.Rule.Prefix)
	case c.Rule != nil:
		m, err = m.WithRule(c.Rule.Rule)
	case c.Pin != nil:
		m, err = m.WithPinned(c.Pin.Key, c.Pin.End)
	case c.User != nil:
		m, err = m.WithUser(*c.User, c.Revoke)
	case c.LoseUser != "":
		m, err = m.WithoutUser(c.LoseUser)
	case c.Distrust != nil:
		m, err = m.WithRevoked(*c.Distrust, c.Time)
	case c.Used != nil:
		m, err = m.WithUsed(*c.Used, c.Time)
	case c.Restore != nil && c.Restore.End == 0:
		m, err = m.WithRestore()
	case c.Restore != nil:
		m = m.WithoutRestore(c.Restore.End, c.Restore.Done)
	}
	if err == nil {
		err = m.Check()
	}
	return m, err
}

// nodeStates are the states of a node, as op.SetNode names them.
var nodeStates = map[string]placement.NodeState{"member": placement.Member, "leaving": placement.Leaving, "lost": placement.Lost}

// metaState is the state of the meta group: the cluster map, and what has happened to the cluster. One goroutine uses it at a
// time, but any may read the history.
type metaState struct {
	changed func(placement.Map) // called with each new map
	current placement.Map       // its epoch is 0 if there is none yet
	history history
}

// metaDocument is the encoded state. Before feature level op.ClusterEvents, it is the map alone.
type metaDocument struct {
	placement.Map
	Events []placement.Event `codec:"events,omitempty"`
}

func (s *metaState) set(m placement.Map) {
	s.current = m
	s.changed(m)
}

// Apply applies a command and returns a proposal. If a command cannot be decoded, every replica
// refuses it in the same way.
func (s *metaState) Apply(command []byte) any {
	var c metaCommand
	next := s.current
	err := op.DecodeDetail(command, &c)
	if err == nil && c.unmet(next) {
		return proposal{Epoch: next.Epoch, Unmet: true}
	}
	if err == nil {
		next, err = c.apply(next)
	}
	if err != nil {
		p := failedProposal(refusal(err))
		p.Epoch = s.current.Epoch
		return p
	}
	if next.Epoch != s.current.Epoch {
		if next.FeatureLevel >= op.ClusterEvents {
			s.history.add(placement.EventsBetween(s.current, next, c.Why), c.Time)
		}
		s.set(next)
	}
	if b := c.Broken; b != nil {
		s.history.addOnce(placement.Event{Kind: placement.LockBroken, Lock: b.Name, Token: b.Token}, c.Time)
	}
	if c.Flush != nil {
		s.history.addFlush(*c.Flush, c.Time)
		return proposal{Epoch: next.Epoch, Rules: next.Rules}
	}
	return proposal{Epoch: next.Epoch, Restored: next.Restored}
}

// refusal is the error for a change that the map does not allow.
func refusal(err error) *op.Error {
	if field, ok := errors.AsType[*placement.FieldError](err); ok {
		return &op.Error{Kind: op.KindInvalid, Field: field.Field, Message: field.Message}
	}
	return op.Invalid("command", "%v", err)
}

// Encode returns the state.
func (s *metaState) Encode() []byte {
	return op.EncodeDetail(metaDocument{s.current, s.history.all()})
}

// Decode decodes a state and checks it.
func (s *metaState) Decode(encoded []byte) (install func(), err error) {
	var d metaDocument
	if err = op.DecodeDetail(encoded, &d); err == nil && d.Epoch != 0 {
		err = d.Check()
	}
	return func() {
		s.history.set(d.Events)
		s.set(d.Map)
	}, err
}

// decodeMap decodes a cluster map, which may be empty, and checks it.
func decodeMap(encoded []byte) (m placement.Map, err error) {
	if err = op.DecodeDetail(encoded, &m); err == nil && m.Epoch != 0 {
		err = m.Check()
	}
	return m, err
}
