package saga

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
)

// run is one attempt at one step.
//
//	first attempt ───────────────────▶ Do ──▶ done: next step
//	later ones    ──▶ Check ─ no ─────┘  ├──▶ refused: the saga turns round
//	                   └─ yes: next step └──▶ unknown: another attempt
type run[T any] struct {
	saga  Saga[T]
	steps []Step[T]
	at    int // of the step
	state State
	by    string
	call  Call[T]
}

// attempt does or undoes the next step of the saga whose job this is.
func (s Saga[T]) attempt(ctx context.Context, a *queue.Attempt, worker string) error {
	r := run[T]{saga: s, steps: s.steps(), by: worker}
	err := r.try(ctx, a)
	if err != nil && ctx.Err() != nil {
		// The queue would count this as no attempt. But the step may have happened.
		return errors.Join(err, leave(ctx, a, err))
	}
	return err
}

func (r *run[T]) try(ctx context.Context, a *queue.Attempt) error {
	if err := r.load(a); err != nil {
		return err
	}
	mayRefuse := !r.state.Undoing && !r.state.Final
	if err := r.do(ctx); err != nil {
		return err
	}
	err := r.settle(ctx, a)
	if !errors.Is(err, op.ErrConflict) || !mayRefuse {
		return err
	}
	refused := err // its effects cannot happen, so nothing has
	if err := r.load(a); err != nil {
		return err
	}
	r.refuse(refused.Error())
	return r.settle(ctx, a)
}

// leave gives the job to another worker. If the cluster does not hear of it, the end of the lease does so.
func leave(ctx context.Context, a *queue.Attempt, cause error) error {
	defer a.Settled()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	return a.Settle(ctx, queue.Again(0, cause.Error()))
}

func (r *run[T]) load(a *queue.Attempt) error {
	var err error
	if r.state, err = stateOf(a); err != nil {
		return queue.Fatal(err)
	}
	r.at = slices.IndexFunc(r.steps, func(s Step[T]) bool { return s.Name == r.state.Step })
	if r.at < 0 { // a worker with another version of the program may know it
		return fmt.Errorf("this worker knows no step %q", r.state.Step)
	}
	verb := "do"
	if r.state.Undoing {
		verb = "undo"
	}
	r.call = Call[T]{ID: a.ID, Key: fmt.Sprintf("%s/%s/%s/%s", r.saga.Name, a.ID, r.state.Step, verb)}
	return r.readData()
}

// readData gives the call the data of the saga, and takes back what a function has done to it.
func (r *run[T]) readData() error {
	r.call.Data, r.call.effects = new(T), nil
	if err := json.Unmarshal(r.state.Data, r.call.Data); err != nil {
		return fmt.Errorf("the data of the saga does not fit: %w", err)
	}
	return nil
}

// do calls the functions of the step, and moves the state on. An error means that another attempt must follow.
func (r *run[T]) do(ctx context.Context) error {
	step := r.steps[r.at]
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(step.Timeout, defaultTimeout))
	defer cancel()
	if r.state.Undoing {
		if told := r.state.Told; told == nil || told.Happened == nil || !*told.Happened {
			if err := step.Undo(ctx, &r.call); err != nil {
				return err
			}
		}
		r.state.note(step.Name, "undone", r.by, "")
		r.back()
		return nil
	}
	happened, known, err := r.find(ctx, step)
	switch {
	case err != nil:
		return err
	case happened:
		r.done("it had happened before")
		return nil
	}
	if why := r.cancelled(); why != "" && known {
		r.refuse(why)
		return nil
	}
	err = step.Do(ctx, &r.call)
	var refused *refusal
	switch {
	case err == nil:
		r.done("")
	case errors.As(err, &refused) && !r.state.Final:
		r.refuse(err.Error())
		return r.readData()
	default:
		return err
	}
	return nil
}

// find returns whether the step has happened before. known is false if nobody can tell.
func (r *run[T]) find(ctx context.Context, step Step[T]) (happened, known bool, err error) {
	switch told := r.state.Told; {
	case told != nil && told.Happened != nil:
		return *told.Happened, true, nil
	case !r.state.Begun:
		return false, true, nil
	case step.Check == nil:
		return false, false, nil
	}
	happened, err = step.Check(ctx, &r.call)
	if err == nil && !happened {
		err = r.readData()
	}
	return happened, err == nil, err
}

// cancelled says why the saga should turn round, if it should.
func (r *run[T]) cancelled() string {
	switch {
	case r.state.Final:
		return ""
	case r.state.Told != nil && r.state.Told.Undo:
		return "somebody undoes the saga"
	case !r.state.Until.IsZero() && time.Now().After(r.state.Until):
		return "the saga took too long"
	}
	return ""
}

// done goes on after the step has happened.
func (r *run[T]) done(why string) {
	r.state.note(r.state.Step, "done", r.by, why)
	if cancelled := r.cancelled(); cancelled != "" && r.at < len(r.saga.Compensatable) { // this step is the first one to undo
		r.state.note("", "turns round", r.by, cancelled)
		r.state.Undoing = true
		r.state.moveTo(r.state.Step)
		return
	}
	next := ""
	if r.at+1 < len(r.steps) {
		next = r.steps[r.at+1].Name
	}
	r.state.Final = r.saga.retriable(r.at + 1)
	r.state.moveTo(next)
}

// refuse turns the saga round: the step has not happened.
func (r *run[T]) refuse(why string) {
	r.state.note(r.state.Step, "refused", r.by, why)
	r.state.Undoing = true
	r.back()
}

// back makes the step before the next one to undo.
func (r *run[T]) back() {
	before := ""
	if r.at > 0 {
		before = r.steps[r.at-1].Name
	}
	r.state.moveTo(before)
}

// settle keeps the new state, in one step with the effects.
func (r *run[T]) settle(ctx context.Context, a *queue.Attempt) error {
	data, err := encodeData(r.state.Data, r.call.Data)
	if err != nil {
		return fmt.Errorf("the data of the saga must be JSON: %w", err)
	}
	r.state.Data = data
	outcome := queue.Next(r.state.encode(), 0)
	if r.state.Step == "" {
		outcome = queue.Done(r.state.encode())
	}
	return a.Settle(ctx, outcome, r.call.effects...)
}
