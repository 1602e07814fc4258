package state

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
)

// sessionOps lets a command of a session happen once. See docs/decisions/0012-sessions.md.
type sessionOps struct {
	core
	encoded []byte // the last answer, kept for its memory
}

// answerReserve is how many logical bytes must be free before a command of a session runs. They are
// for its answer, which must be kept once the command has changed something. Answers with many keys
// or with values can be larger. Each of these may exceed the group's limit by its own size.
const answerReserve = 1 << 10

// OpenSession opens a session that ends after ttl ms without use. If the group has no room for it,
// a session that has ended is removed, or other sessions end early.
func (s *sessionOps) OpenSession(ttl int64, owner uint64) (uint64, *op.Error) {
	if s.sessions.Len() >= op.MaxSessions && !s.admission.ExpireSession() && owner != 0 {
		s.sessions.EndOfBusiestOwners()
	}
	if s.sessions.Len() >= op.MaxSessions {
		return 0, op.Unavailable("the group has %d sessions, its limit", op.MaxSessions)
	}
	if err := s.admission.AdmitSession(owner, sessions.Cost, sessions.Cost); err != nil {
		return 0, err
	}
	x := s.sessions.Open(owner, ttl, s.records.Now())
	s.evictor.KeepLimit()
	return x.ID(), nil
}

func (s *sessionOps) CloseSession(id uint64) (existed bool) {
	x := s.sessions.Get(id)
	if x == nil {
		return false
	}
	s.sessions.End(x)
	return !x.Expired(s.records.Now())
}

// once runs a command of a session. If the command was run before, it returns the first answer,
// whatever has changed since.
func (s *sessionOps) once(state *State, c *op.Command) (res op.Result) {
	x := s.sessions.Get(c.Session)
	if x == nil || x.Expired(s.records.Now()) {
		return op.Fail(&op.Error{Kind: op.KindSessionEnded, Field: op.FieldSession, Message: "is unknown here, or has ended"})
	}
	s.sessions.Use(x, s.records.Now(), min(c.Acknowledged, c.Sequence))
	if c.Sequence < x.Floor() {
		return op.Fail(op.Invalid("sequence", "is %d; the answers below %d are acknowledged and forgotten", c.Sequence, x.Floor()))
	}
	if answer := x.Answer(c.Sequence); answer != nil {
		return *answer
	}
	if err := state.refusalOf(c.Op); err != nil {
		return op.Fail(err)
	}
	if x.NumAnswers() >= op.MaxUnacknowledged {
		return op.Fail(op.Unavailable("the session has %d answers that it has not acknowledged, its limit", op.MaxUnacknowledged))
	}
	return s.first(state, x, c)
}

// first runs a command for the first time, and stores its answer. If there is no room for the
// answer, the command is refused and changes nothing, unless it needs no room itself. The error names
// the session. It is about this try only, see op.Result.OfThisTry.
func (s *sessionOps) first(state *State, x *sessions.Session, c *op.Command) (res op.Result) {
	full := s.admission.AdmitSession(x.Owner(), x.Bytes(), answerReserve)
	if full != nil {
		full.Field = op.FieldSession
	}
	if full != nil && !op.Has(c.Op, op.MakesRoom) {
		return op.Fail(full)
	}
	before, _ := s.records.Sum()
	s.admission.ReserveAnswer(answerReserve)
	res = state.applyWrite(c.Op)
	s.admission.ReserveAnswer(0)
	if after, _ := s.records.Sum(); full != nil && after == before {
		return op.Fail(full) // nothing has changed
	}
	if x.Removed() {
		return res // the command has ended its own session; nodes do not accept such commands
	}
	s.encoded = res.AppendTo(reuse.Empty(s.encoded))
	s.sessions.Keep(x, c.Sequence, s.encoded)
	if cap(s.encoded) > answerReserve {
		s.encoded = nil
	}
	s.evictor.KeepLimit()
	return res
}
