package op

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
)

// A group that was reset has forgotten its decisions, and must not take them for aborts: other groups would keep the values that a committed
// transaction has replaced. So it answers Undecided for an attempt that may be older than the reset, and never decides it. The other groups
// then remove what they were to write, see [Finish]. See docs/decisions/0122-resets.md.

// resetKey is the key of a record with the time of the group's last reset. The child of a split has it too.
var resetKey = AttachedKey(0, TermKind, []byte("reset"))

// NoteReset stores the time of a reset, in ms of the cluster time.
func NoteReset(s State, time int64) {
	_ = s.Surely(0, func() { // it is not refused without growth
		_, _, _ = s.Store(resetKey, Record{Value: words(uint64(time)), Protected: true})
	})
}

// resetAfter reports whether the group was reset at a time or later.
func resetAfter(s State, time int64) bool {
	rec, _ := s.Peek(resetKey)
	return len(rec.Value) == 8 && int64(binary.BigEndian.Uint64(rec.Value)) >= time
}

// mayBeForgotten reports whether an attempt may have been decided before a reset. No group decides one whose deadline is further ahead.
func (a Attempt) mayBeForgotten(s State) bool { return resetAfter(s, a.Deadline-MaxTxnSkew) }

// answerForgotten is the answer to an attempt that mayBeForgotten.
func (o Decide) answerForgotten() Result {
	if o.Commit {
		return Fail(Unavailable("a group was reset a moment ago, and takes transactions over several groups again in a few seconds"))
	}
	return Result{Number: int64(Undecided)}
}

// removeWritten ends a part whose outcome nobody knows. Its keys then have neither their old values nor the new ones.
func (o Finish) removeWritten(s State, p Part) {
	var written [][]byte
	for _, e := range p.Effects {
		kind := KindOf(e.Key)
		switch {
		case kind == ValueKind:
			written = append(written, e.Key)
		case !o.AllRemovals:
		case kind == LeaseKind: // otherwise a load could store the value that the transaction has invalidated
			written = append(written, e.Key)
		case kind == PieceKind && prefixlock.IsLock(e.Key):
			s.Remove(e.Key) // with the listed keys. After Finish, the lists could expire first
		}
	}
	s.Finish(o.Attempt, false, false)
	for _, key := range written {
		s.Remove(key)
	}
}
