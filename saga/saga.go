// Package saga does work in steps at several places, such as a stock, a payment service and a carrier. It ends with all steps done, or with
// all of them undone, also if its worker dies at any moment.
//
//	order := saga.Saga[Order]{
//		Name:          "order",
//		Compensatable: []saga.Step[Order]{{Name: "reserve", Do: reserve, Undo: release}},
//		Pivot:         saga.Step[Order]{Name: "pay", Do: pay, Check: asked},
//		Retriable:     []saga.Step[Order]{{Name: "ship", Do: ship}},
//	}
//	_, err := order.Start(ctx, c, "17", Order{Customer: "ann"})
//	...
//	err = order.Work(ctx, c, queue.Options{})
//
// A saga is a job of the queue saga/NAME, and the body of the job is the saga's [State]. Any worker can do the next step. See docs/native/sagas.md.
//
// # Invariants
//
//   - All state of a saga is in its job. A worker keeps nothing between two attempts.
//   - A step may be called again after a failure, so it must be idempotent.
//   - Once the pivot has happened, no step is undone.
package saga

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
)

// Saga says how a kind of work is done. T is what its steps know of one such work. It is kept as JSON.
type Saga[T any] struct {
	Name string
	// Compensatable steps come first. If one is refused, those before it are undone, the last one first.
	Compensatable []Step[T]
	// Pivot is the step after which there is no way back. If it is left out, there is none after the last compensatable step.
	Pivot Step[T]
	// Retriable steps are tried until they are done.
	Retriable []Step[T]
	// Within is how long the saga may take up to its pivot. Then it turns round. 0 is as long as it takes.
	Within time.Duration
	// Keep is how long a saga can be seen after its end. So long, no other one with its id can start. 0 is 7 days.
	Keep time.Duration
}

// Step is a part of a saga. Its functions may be called several times, by several workers: the one before may have died at any moment.
type Step[T any] struct {
	Name string
	// Do does the step. An error means that nobody knows whether it has happened, unless it is one of [Refused]. Then Check is asked, and after
	// that Do is called again, with the same key.
	Do func(ctx context.Context, c *Call[T]) error
	// Check finds out whether Do has happened, though its caller did not hear of it. As long as Do may still happen, it returns an error. If Do
	// has happened, Check does to the call what Do would have done: it changes Data, and calls [Call.Then]. Without a Check, Do is called again.
	Check func(ctx context.Context, c *Call[T]) (happened bool, err error)
	// Undo takes back what Do has done. Only compensatable steps have it. It is tried until it succeeds, and never called for a step that has
	// not happened.
	Undo func(ctx context.Context, c *Call[T]) error
	// Timeout is how long a call may take. 0 is 30 s.
	Timeout time.Duration
}

// Nothing is the Undo of a step that changes nothing.
func Nothing[T any](context.Context, *Call[T]) error { return nil }

// Call is what a function of a step gets.
type Call[T any] struct {
	ID string // of the saga
	// Key is the same whenever this step of this saga is done: NAME/ID/STEP/do, or with undo at the end. Give it to other systems as the
	// idempotency key.
	Key string
	// Data is kept if the function succeeds.
	Data *T

	effects []client.Op
}

// Then adds changes of keys that happen in one transaction with the end of this step: exactly once. If a condition of theirs does not hold, the
// step is refused, as if nothing had happened. So changes with conditions belong into a step that calls nobody else.
func (c *Call[T]) Then(effects ...client.Op) { c.effects = append(c.effects, effects...) }

// Refused marks an error of Do: the step has not happened, and never will. The saga turns round.
func Refused(err error) error { return &refusal{err} }

type refusal struct{ error }

func (r *refusal) Unwrap() error { return r.error }

const (
	queuePrefix    = "saga/"
	defaultTimeout = 30 * time.Second
	defaultKeep    = 7 * 24 * time.Hour
)

// Start starts a saga. If there is one with this id, or was one until [Saga.Keep] ago, started is false.
func (s Saga[T]) Start(ctx context.Context, c *client.Client, id string, data T) (started bool, err error) {
	o, err := s.StartOp(c, id, data)
	if err != nil {
		return false, err
	}
	a, err := c.Do(ctx, o)
	if err != nil {
		return false, err
	}
	return !queue.PushedBy(a)[0].Existed, nil
}

// StartOp is [Saga.Start] as a part of a transaction, for example of the one that writes the order.
func (s Saga[T]) StartOp(c *client.Client, id string, data T) (client.Op, error) {
	if err := s.check(); err != nil {
		return client.Op{}, err
	}
	if id == "" {
		return client.Op{}, op.Invalid("id", "is empty")
	}
	text, err := json.Marshal(data)
	if err != nil {
		return client.Op{}, fmt.Errorf("the data of a saga must be JSON: %w", err)
	}
	state := State{Step: s.steps()[0].Name, Final: s.retriable(0), Data: text}
	if s.Within > 0 {
		state.Until = time.Now().Add(s.Within)
	}
	return queueOf(c, s.Name).PushOp(queue.Job{ID: id, Body: state.encode(), Keep: cmp.Or(s.Keep, defaultKeep)}), nil
}

func queueOf(c *client.Client, name string) queue.Queue { return queue.New(c, queuePrefix+name) }

// Work does steps of these sagas until ctx ends, as [queue.Queue.Work] does jobs.
func (s Saga[T]) Work(ctx context.Context, c *client.Client, opts queue.Options) error {
	if err := s.check(); err != nil {
		return err
	}
	if opts.Name == "" {
		host, _ := os.Hostname()
		opts.Name = fmt.Sprintf("%.200s:%d", host, os.Getpid())
	}
	return queueOf(c, s.Name).Work(ctx, func(ctx context.Context, a *queue.Attempt) error {
		return s.attempt(ctx, a, opts.Name)
	}, opts)
}

// steps returns all steps in their order.
func (s Saga[T]) steps() []Step[T] {
	all := slices.Clone(s.Compensatable)
	if s.Pivot.Do != nil {
		all = append(all, s.Pivot)
	}
	return append(all, s.Retriable...)
}

// retriable reports whether a step comes after the pivot. Then there is no way back.
func (s Saga[T]) retriable(at int) bool {
	if s.Pivot.Do != nil {
		at--
	}
	return at >= len(s.Compensatable)
}

// check refuses sagas that could not be undone, or not be continued.
func (s Saga[T]) check() error {
	steps := s.steps()
	switch {
	case s.Name == "":
		return op.Invalid("name", "of the saga is empty")
	case len(steps) == 0:
		return op.Invalid("steps", "of the saga %.64q are missing", s.Name)
	case s.Pivot.Do == nil && s.Pivot.Name != "":
		return op.Invalid("pivot", "%.64q of the saga %.64q has no Do", s.Pivot.Name, s.Name)
	}
	known := map[string]bool{}
	for i, step := range steps {
		var err error
		switch {
		case step.Name == "" || known[step.Name]:
			err = errors.New("has no name of its own")
		case step.Do == nil:
			err = errors.New("has no Do")
		case i < len(s.Compensatable) && step.Undo == nil:
			err = errors.New("has no Undo; take Nothing if it changes nothing")
		case i >= len(s.Compensatable) && step.Undo != nil:
			err = errors.New("has an Undo, but comes after the last one that can be undone")
		}
		if err != nil {
			return op.Invalid("steps", "of the saga %.64q are wrong: number %d, %.64q, %v", s.Name, i+1, step.Name, err)
		}
		known[step.Name] = true
	}
	return nil
}
