package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// Errors of commands. If Refused is true for an error, nothing has happened. After all others, the
// command may still be applied.
var (
	ErrNotLeader      = errors.New("this node does not lead the group")
	ErrBusy           = errors.New("too many entries are waiting for the disk")
	ErrTransfer       = errors.New("the group is getting another leader")
	ErrStopped        = errors.New("the replica is stopping")
	ErrLeadershipLost = errors.New("the group got another leader meanwhile")
	ErrUnknown        = errors.New("no outcome is known")
)

// Refused reports whether a command that failed with err was not applied, and never will be.
func Refused(err error) bool {
	return errors.Is(err, ErrNotLeader) || errors.Is(err, ErrBusy) || errors.Is(err, ErrTransfer) || errors.Is(err, ErrStopped)
}

// errorOf translates an error of Raft into one of this package.
func errorOf(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return ErrNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrBusy
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return ErrTransfer
	case errors.Is(err, raft.ErrLeadershipLost):
		return ErrLeadershipLost
	}
	return fmt.Errorf("%w: %v", ErrUnknown, err)
}

// Result is the outcome of a command.
type Result struct {
	Index    uint64        // of its entry
	Answer   any           // of the state machine
	Applying time.Duration // how long the state machine took, if that was long
	Err      error         // if set, the other fields mean nothing
}

// Propose passes a command to Raft. It calls then with the result, on another goroutine. After the
// replica is closed, then may never be called. Commands are applied in the order of the calls.
func (r *Replica) Propose(command []byte, then func(Result)) {
	if r.stateBytes != nil {
		r.host.awaitRoomForFiles(r.ctx, len(command))
	}
	future := r.raft.Apply(command, WriteTimeout)
	r.host.workers.Go(func() { then(r.result(future)) })
}

func (r *Replica) result(future raft.ApplyFuture) Result {
	err := future.Error()
	r.refusals.note(err)
	if err != nil {
		return Result{Err: errorOf(err)}
	}
	answer := future.Response()
	if err, failed := answer.(error); failed {
		return Result{Err: fmt.Errorf("%w: the state machine halted: %v", ErrUnknown, err)}
	}
	return Result{Index: future.Index(), Answer: answer, Applying: r.applying.of(future.Index())}
}

// Do applies a command and waits for its result, or until ctx ends.
func (r *Replica) Do(ctx context.Context, command []byte) Result {
	res, err := tasks.Await(ctx, &r.calls, func() Result { return r.result(r.raft.Apply(command, WriteTimeout)) })
	switch {
	case errors.Is(err, tasks.ErrClosed):
		return Result{Err: ErrStopped}
	case err != nil:
		return Result{Err: fmt.Errorf("no quorum answered: %w", err)}
	}
	return res
}

// refusals notice that Raft is stuck. After a leadership transfer to a hung replica, it can refuse
// all entries for good (hashicorp/raft#696).
type refusals struct {
	last  atomic.Bool // the last entry was refused because of a leadership transfer
	looks int         // how many times in a row stuck has found last true
}

func (f *refusals) note(err error) {
	f.last.Store(errors.Is(err, raft.ErrLeadershipTransferInProgress))
}

func (f *refusals) stuck(times int) bool {
	if f.looks++; !f.last.Load() {
		f.looks = 0
	}
	return f.looks > times
}

// Stuck reports whether Raft is stuck: whether it was refusing entries because of a leadership
// transfer in more than this many calls of Stuck in a row. The replica must then be closed and
// opened again. Call Stuck from time to time, from one goroutine. It counts calls, not time,
// because the process may have been stopped.
func (r *Replica) Stuck(times int) bool {
	if r.raft.State() != raft.Leader {
		r.refusals.note(nil) // if Raft is stuck all the same, it refuses the first entry when this replica leads again
	}
	return r.refusals.stuck(times)
}
