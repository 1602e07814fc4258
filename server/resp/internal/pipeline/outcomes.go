package pipeline

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// UNKNOWN says that a command may have changed something, so a read never gets it. That needs care where a read shares the fate of writes:
// in a commit, and on a connection whose replies are dropped.

// errorOfRead returns the error for a command that has written nothing. err may be nil.
func errorOfRead(err *op.Error) *op.Error {
	if err.Is(op.ErrUnknownOutcome) {
		return op.Unavailable("%s", err.Message)
	}
	return err
}

// effects is a set of the kinds of commands whose replies a client waits for.
type effects uint8

const (
	mayRead effects = 1 << iota // and write nothing
	mayWrite
)

func (u *unit) effects() effects {
	e := mayRead
	for q := range u.commands {
		switch {
		case q.Has(command.ReadOnly):
		case q.Has(command.Script):
			e = mayRead | mayWrite
		case q.Has(command.Write | command.MayReplicate), q.Is(command.Lasting):
			return mayWrite
		}
	}
	return e
}

// errorKind returns the first word of an error that takes the place of all these replies. No word is true of both reads and writes.
func (e effects) errorKind() (kind string, ok bool) {
	if e&mayWrite == 0 {
		return "ERR", true
	}
	return "UNKNOWN", e == mayWrite
}
