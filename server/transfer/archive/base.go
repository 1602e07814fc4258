package archive

import (
	"bufio"
	"context"
	"io"

	"github.com/ringraft/ringraft/raftfsm"
)

// The content of a base is a snapshot of package raftfsm.

// PutBase stores a snapshot of so many bytes, and returns the size of the object.
func (a *Archive) PutBase(ctx context.Context, at Position, snapshot io.Reader, bytes int64) (size int64, err error) {
	return a.upload(ctx, Base{Position: at}.name(), bytes, func(out io.Writer) error { return a.pack(out, snapshot, a.keys.Recipients) })
}

// loadBase gives an empty state machine the state of a base.
func (a *Archive) loadBase(ctx context.Context, b Base, state *raftfsm.FSM, progress func(int)) error {
	return a.read(ctx, b.name(), progress, func(snapshot *bufio.Reader) error {
		if b.Index == 0 {
			return nil
		}
		if err := state.Restore(io.NopCloser(snapshot)); err != nil {
			return err
		}
		if state.Applied() > b.Index || logTimeOf(state) != b.Time {
			return errMisnamed
		}
		return nil
	})
}
