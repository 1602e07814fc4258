package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
)

// answerReserve is how many logical bytes must be free before a command of a session runs. They are
// for its answer, which must be kept once the command has changed something. Answers with many keys
// or with values can be larger. Each of these may exceed the group's limit by its own size.
const answerReserve = 1 << 10

// OpenSession opens a session that ends after ttl ms without use. If the group has no room for it,
// a session that has ended is removed, or other sessions end early.
func (s *state) OpenSession(ttl int64, owner uint64) (uint64, *op.Error) {
	if s.sessions.Len() >= op.MaxSessions && !s.evictor.expireSession() && owner != 0 {
		s.sessions.EndOfBusiestOwners()
	}
	if s.sessions.Len() >= op.MaxSessions {
		return 0, op.Unavailable("the group has %d sessions, its limit", op.MaxSessions)
	}
	if err := s.evictor.admitSession(owner, sessions.Cost, sessions.Cost); err != nil {
		return 0, err
	}
	x := s.sessions.Open(owner, ttl, s.time)
	s.evictor.keepLimit()
	return x.ID(), nil
}

func (s *state) CloseSession(id uint64) (existed bool) {
	x := s.sessions.Get(id)
	if x == nil {
		return false
	}
	s.sessions.End(x)
	return !x.Expired(s.time)
}

// once runs a command of a session. If the command was run before, it returns the first answer,
// whatever has changed since.
func (s *state) once(c *op.Command) (res op.Result) {
	x := s.sessions.Get(c.Session)
	if x == nil || x.Expired(s.time) {
		return op.Fail(&op.Error{Kind: op.KindSessionEnded, Field: op.FieldSession, Message: "is unknown here, or has ended"})
	}
	s.sessions.Use(x, s.time, min(c.Acknowledged, c.Sequence))
	if c.Sequence < x.Floor() {
		return op.Fail(op.Invalid("sequence", "is %d; the answers below %d are acknowledged and forgotten", c.Sequence, x.Floor()))
	}
	if answer := x.Answer(c.Sequence); answer != nil {
		return *answer
	}
	if err := s.refusalOf(c.Op); err != nil {
		return op.Fail(err)
	}
	if x.NumAnswers() >= op.MaxUnacknowledged {
		return op.Fail(op.Unavailable("the session has %d answers that it has not acknowledged, its limit", op.MaxUnacknowledged))
	}
	return s.first(x, c)
}

// first runs a command for the first time, and stores its answer. If there is no room for the
// answer, the command is refused and changes nothing, unless it needs no room itself. The error names
// the session. It is about this try only, see op.Result.OfThisTry.
func (s *state) first(x *sessions.Session, c *op.Command) (res op.Result) {
	full := s.evictor.admitSession(x.Owner(), x.Bytes(), answerReserve)
	if full != nil {
		full.Field = op.FieldSession
	}
	if full != nil && !op.Has(c.Op, op.MakesRoom) {
		return op.Fail(full)
	}
	before := s.records.sum
	s.command.reserved = answerReserve
	res = s.applyWrite(c.Op)
	s.command.reserved = 0
	if full != nil && s.records.sum == before {
		return op.Fail(full) // nothing has changed
	}
	if x.Removed() {
		return res // the command has ended its own session; nodes do not accept such commands
	}
	s.command.encoded = res.AppendTo(reuse.Empty(s.command.encoded))
	s.sessions.Keep(x, c.Sequence, s.command.encoded)
	if cap(s.command.encoded) > answerReserve {
		s.command.encoded = nil
	}
	s.evictor.keepLimit()
	return res
}

// If sessions have more than 1/crowdedShare of max-bytes, and there is no room for another one, the largest end early, until all
// together have 1/relaxedShare.
const (
	crowdedShare = 4
	relaxedShare = 8
)

// admitSession admits grow more bytes of a session that has held bytes already. If sessions use
// too much of the group, the largest ones end early. For a session without an owner no other
// session ends: such sessions come from old logs, which must have the same result as before.
func (ev *evictor) admitSession(owner uint64, held, grow int64) *op.Error {
	if ev.behavior().ReservesForTables() && owner == op.OwnerNode { // a node bounds its writes in flight, and acknowledges their answers
		return nil
	}
	err := ev.admitToTables(grow)
	if err != nil && owner != 0 && ev.sessions.Bytes() > ev.settings.MaxBytes/crowdedShare {
		ev.sessions.EndLargest(held, ev.settings.MaxBytes/relaxedShare)
		err = ev.admitToTables(grow)
	}
	return err
}
