package resp

import (
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// UNKNOWN says that a command may have changed something, so a read never gets it. That needs care where a read shares the fate of writes:
// in a series, in a transaction, and on a connection whose replies are dropped.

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

func (c *conn) effectsOf(q command.Request) effects {
	switch {
	case q.Has(command.ReadOnly):
		return mayRead
	case q.Has(command.Script):
		return mayRead | mayWrite
	case q.Has(command.Write | command.MayReplicate), c.server.administers(q):
		return mayWrite
	case q.Has(command.RunsQueue):
		for _, kind := range []effects{mayWrite, mayRead | mayWrite} {
			if slices.ContainsFunc(c.multi.queue, func(q command.Request) bool { return c.effectsOf(q) == kind }) {
				return kind
			}
		}
	}
	return mayRead
}

// errorKind returns the first word of an error that takes the place of all these replies. No word is true of both reads and writes.
func (e effects) errorKind() (kind string, ok bool) {
	if e&mayWrite == 0 {
		return "ERR", true
	}
	return "UNKNOWN", e == mayWrite
}

// expect notes a command before it runs. It returns false if no more answers are wanted. Only the reader calls it.
func (a *answers) expect(e effects) bool {
	if a.awaited&e == e {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.awaited |= e
	return !a.sealed
}

// wakeLocked notes that the reader has commands to execute.
func (a *answers) wakeLocked() {
	if !a.busy && a.count() == 0 && a.box.Size() == 0 {
		a.awaited = 0
	}
	a.busy = true
}
