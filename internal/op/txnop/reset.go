package txnop

import (
	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
)

// NoteReset stores the time of a reset, in ms of the cluster time.
func NoteReset(s op.State, time int64) {
	_ = s.Surely(0, func() { // it is not refused without growth
		_, _, _ = s.Store(op.ResetKey, op.Record{Value: op.Words(uint64(time)), Protected: true})
	})
}

// answerForgotten is the answer to an attempt that a reset may have made its home group forget.
func (o Decide) answerForgotten() op.Result {
	if o.Commit {
		return op.Fail(op.Unavailable("a group was reset a moment ago, and takes transactions over several groups again in a few seconds"))
	}
	return op.Result{Number: int64(op.Undecided)}
}

// removeWritten ends a part whose outcome nobody knows. Its keys then have neither their old values nor the new ones.
func (o Finish) removeWritten(s op.State, p op.Part) {
	var written [][]byte
	for _, e := range p.Effects {
		kind := op.KindOf(e.Key)
		switch {
		case kind == op.ValueKind:
			written = append(written, e.Key)
		case !o.AllRemovals:
		case kind == op.LeaseKind: // otherwise a load could store the value that the transaction has invalidated
			written = append(written, e.Key)
		case kind == op.PieceKind && prefixlock.IsLock(e.Key):
			s.Remove(e.Key) // with the listed keys. After Finish, the lists could expire first
		}
	}
	s.Finish(o.Attempt, false, false)
	for _, key := range written {
		s.Remove(key)
	}
}
