package saga

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
)

// Running is a saga as the cluster has it, also after its end.
type Running struct {
	Name    string // of the kind of saga
	ID      string
	Started time.Time
	State   State
	// Reason is why the last attempt at the step has failed, if one has.
	Reason string
	// Next is when the next attempt begins. It is zero if that is now, or if there will be none.
	Next time.Time

	job      queue.State
	attempts int
}

// Status is one word about a saga: done, undone, stuck, unknown, doing or undoing. unknown means that the step may have happened.
func (r Running) Status() string {
	switch {
	case r.job == queue.StateDone && r.State.Undoing:
		return "undone"
	case r.job == queue.StateDone:
		return "done"
	case r.Stuck():
		return "stuck"
	case r.State.Undoing:
		return "undoing"
	case r.State.Begun || r.Reason != "" || r.attempts > 1 || r.attempts == 1 && r.job != queue.StateClaimed:
		return "unknown"
	}
	return "doing"
}

// Stuck reports whether the saga needs a person: its attempts have failed too often, or it is over its time and did not turn round.
func (r Running) Stuck() bool {
	late := !r.State.Until.IsZero() && time.Now().After(r.State.Until) && !r.State.Undoing && !r.State.Final
	return r.job == queue.StateDead || late && r.job != queue.StateDone
}

// Document is a saga as the command line and HTTP show it.
type Document struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`
	Status  string    `json:"status"`
	Started time.Time `json:"started"`
	State   State     `json:"state"`
	Reason  string    `json:"reason,omitempty"`
}

// Document returns the saga in JSON's terms.
func (r Running) Document() Document {
	return Document{r.Name, r.ID, r.Status(), r.Started, r.State, r.Reason}
}

// NameOf returns the name of the sagas whose jobs a queue has. is is false if it is another queue.
func NameOf(queue string) (name string, is bool) { return strings.CutPrefix(queue, queuePrefix) }

// Read returns the saga with that name whose state a job is.
func Read(name string, j queue.Stored) (Running, error) {
	text := j.Body
	if j.State == queue.StateDone {
		text = j.Result
	}
	r := Running{Name: name, ID: j.ID, Started: j.Pushed, Reason: j.Reason, job: j.State, attempts: j.Attempts}
	if j.State == queue.StateDelayed {
		r.Next = j.Due
	}
	if err := json.Unmarshal(text, &r.State); err != nil {
		return r, fmt.Errorf("job %d of the queue %s%s is no saga: %w", j.Number, queuePrefix, name, err)
	}
	return r, nil
}

// List ranges over the sagas with a name, or over all if name is empty: first those that are stuck, and at the end those that are done. An
// error is the last element.
func List(ctx context.Context, c *client.Client, name string) iter.Seq2[Running, error] {
	return func(yield func(Running, error) bool) {
		for q, err := range queue.All(ctx, c, queuePrefix+name) {
			if err != nil {
				yield(Running{}, err)
				return
			}
			if kind, _ := NameOf(q.Name); (name == "" || kind == name) && !listKind(ctx, c, kind, yield) {
				return
			}
		}
	}
}

func listKind(ctx context.Context, c *client.Client, name string, yield func(Running, error) bool) bool {
	for _, state := range []queue.State{queue.StateDead, queue.StateDelayed, queue.StateClaimed, queue.StateReady, queue.StateDone} {
		for j, err := range queueOf(c, name).Jobs(ctx, state) {
			var r Running
			if err == nil {
				r, err = Read(name, j)
			}
			if !yield(r, err) || err != nil {
				return false
			}
		}
	}
	return true
}

// Find returns a saga. If there is none, the error is [client.ErrNotFound].
func Find(ctx context.Context, c *client.Client, name, id string) (Running, error) {
	j, found, err := queueOf(c, name).Find(ctx, id)
	if err == nil && !found {
		err = client.ErrNotFound
	}
	if err != nil {
		return Running{}, err
	}
	return Read(name, j)
}

// Correction is what a person decides about a saga.
type Correction string

const (
	Retry       Correction = "retry"        // begin the next attempt now
	Undo        Correction = "undo"         // turn round, unless the pivot is done
	Happened    Correction = "happened"     // the step to do or undo has happened. Go on with the next one
	NotHappened Correction = "not-happened" // the step has not happened. Do it again, or turn round
)

// correctionLease is how long a correction may take. If it fails, a worker gets the saga after that.
const correctionLease = 10 * time.Second

// Correct tells the next worker what to do with a saga. by and why are kept with the saga. Only [Retry] needs no why. A saga that a worker has
// at the moment is refused with [client.ErrBusy].
func Correct(ctx context.Context, c *client.Client, name, id string, what Correction, by, why string) error {
	switch {
	case !slices.Contains([]Correction{Retry, Undo, Happened, NotHappened}, what):
		return op.Invalid("correction", "is %.40q; it must be retry, undo, happened or not-happened", what)
	case why == "" && what != Retry:
		return op.Invalid("why", "is missing; the saga's history needs a reason")
	}
	now, err := Find(ctx, c, name, id)
	if err == nil {
		err = now.allows(what)
	}
	if err != nil {
		return err
	}
	a, taken, err := queueOf(c, name).Take(ctx, id, correctionLease, by)
	if err != nil {
		return err
	}
	if !taken {
		return fmt.Errorf("a worker has the saga; try again: %w", client.ErrBusy)
	}
	state, err := stateOf(a)
	if err != nil {
		return err
	}
	if refused := (Running{State: state}).allows(what); refused != nil {
		what, err = Retry, refused // it has gone on meanwhile
	}
	state.correct(what, by, why)
	if err := a.Settle(ctx, queue.Next(state.encode(), 0)); err != nil {
		return err
	}
	return err
}

// allows refuses corrections that make no sense.
func (r Running) allows(what Correction) error {
	refuse := func(reason string) error { return &op.Error{Kind: op.KindConflict, Field: "saga", Message: reason} }
	switch {
	case r.job == queue.StateDone:
		return refuse("is at its end")
	case what == Undo && r.State.Final:
		return refuse("has passed its pivot, so it can only go on")
	case what == Undo && r.State.Undoing:
		return refuse("is being undone")
	}
	return nil
}

func (s *State) correct(what Correction, by, why string) {
	told := Told{}
	if s.Told != nil {
		told = *s.Told
	}
	switch what {
	case Undo:
		told.Undo = true
	case Happened, NotHappened:
		told.Happened = new(what == Happened)
	}
	s.Told = &told
	s.note(s.Step, string(what), by, why)
}
