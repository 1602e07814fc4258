package state

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// entry describes the entry that is being applied.
type entry struct {
	before   int64  // the group's time before it
	position int    // of the current command
	turn     func() // lets readers in, see Pause
	since    int    // keys of commands since the last turn
	warmer   warmer
}

// turnLen is after how many keys of commands, or touches, readers are let in. A command is
// whole, whatever it does, unless it is a series.
const turnLen = 256

// Apply moves the time on, then the touched records, and then runs the commands. It calls turn between some of them, see Pause. index is
// that of the entry.
func (s *State) Apply(index uint64, e *op.Entry, commands []op.Command, turn func()) []op.Result {
	s.records.Observers().Feed().Begin(index)
	s.entry.before = s.records.Now()
	s.entry.turn = turn
	s.entry.since = 0
	s.records.Clock().Advance(e.Time)
	for i, key := range e.Touches {
		if i > 0 && i%turnLen == 0 {
			turn()
		}
		s.entry.warmer.ahead(s.records, e.Touches, i)
		s.records.Order().Touch(key)
	}
	s.evictor.BeginEntry()
	results := make([]op.Result, len(commands))
	warm := 0 // the next command to warm
	for i := range commands {
		c := &commands[i]
		s.entry.position = i
		s.Pause()
		if _, series := c.Op.(txnop.Series); !series { // it pauses for each of its keys
			s.entry.since += max(c.Op.(op.Write).NumSlots()-1, 0)
		}
		if i == warm {
			warm += s.entry.warmer.commands(s.records, commands[i:])
		}
		s.evictor.Begin()
		owned := s.records.Owned()
		switch {
		case owned.Split != 0 && owned.Misses(s.SlotHash(), c.Op.(op.Write)) != nil:
			results[i] = op.Fail(owned.Misses(s.SlotHash(), c.Op.(op.Write)))
		case c.Session == 0:
			results[i] = s.run(c.Op)
		default:
			results[i] = s.once(s, c)
		}
		s.values.Next(&results[i])
		s.evictor.End()
	}
	s.workspace.Release()
	return results
}

// Pause lets readers in after turnLen keys. It counts one more.
func (s *State) Pause() {
	if s.entry.since >= turnLen {
		s.entry.turn()
		s.entry.since = 0
	}
	s.entry.since++
}

// run applies an operation, unless it must be tried again later.
func (s *State) run(o op.Op) op.Result {
	if err := s.refusalOf(o); err != nil {
		return op.Fail(err)
	}
	return s.applyWrite(o)
}

// ApplyStaged applies the operation of a [txnop.Staged].
func (s *State) ApplyStaged(o op.Write) op.Result {
	if err := s.records.Owned().Misses(s.records.Hash(), o); err != nil {
		return op.Fail(err)
	}
	s.Begin() // the pieces are gone
	return s.run(o)
}

// refusalOf returns why an operation cannot run now. No session keeps that, because a later try may succeed.
func (s *State) refusalOf(o op.Op) *op.Error {
	if s.txns.NumLocked() > 0 || s.HasPrefixLocks() {
		if key := s.lockedKeyOf(o); key != nil {
			return op.Locked(key)
		}
	}
	return txnop.CheckDictionaries(s, o)
}

// applyWrite applies an operation, and notes the keys that it has used without a change.
func (s *State) applyWrite(o op.Op) op.Result {
	stamp := s.records.Cache().Stamp()
	res := txnop.ApplyWrite(s, o.(op.Write))
	txnop.EachUse(s.records.Hash(), o, &res, func(key []byte) { s.records.Order().NoteRead(key, stamp) })
	return res
}

func (s *State) Decode(b []byte) (op.Op, error) { return opcodec.Decode(b) }
