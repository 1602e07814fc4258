package saga

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/queue"
)

// State is where a saga is. It is the body of its job, and the result at the end.
type State struct {
	Step    string `json:"step,omitempty"`    // the one to do or undo next, "" at the end
	Undoing bool   `json:"undoing,omitempty"` // the saga has turned round
	Final   bool   `json:"final,omitempty"`   // there is no way back
	// Begun says that the step may have happened, beside what the attempts at the job say.
	Begun bool            `json:"begun,omitempty"`
	Told  *Told           `json:"told,omitempty"`
	Until time.Time       `json:"until,omitzero"` // then the saga turns round
	Data  json.RawMessage `json:"data"`
	// Events are what has happened, the oldest first. The first ones and the last ones are kept.
	Events []Event `json:"events,omitempty"`
}

// Told is what a person has decided, and the next worker does.
type Told struct {
	Happened *bool `json:"happened,omitempty"` // what has become of the step; nil: not said
	Undo     bool  `json:"undo,omitempty"`     // turn round
}

// Event is something that has become of a saga, and who did it.
type Event struct {
	At   time.Time `json:"at"`
	Step string    `json:"step,omitempty"`
	What string    `json:"what"` // done, undone, refused, turns round, or a [Correction]
	By   string    `json:"by"`   // a worker, or a person
	Why  string    `json:"why,omitempty"`
}

// Bounds of what a state keeps.
const (
	maxEvents = 200
	maxWhy    = 500 // bytes
)

// stateOf returns the state at the start of an attempt. An attempt that fails does not change the job's body, but its step may have happened.
func stateOf(a *queue.Attempt) (s State, err error) {
	if err := json.Unmarshal(a.Body, &s); err != nil {
		return s, fmt.Errorf("the job is no saga: %w", err)
	}
	before := a.Attempts > 1 || a.Reason != "" // somebody may also have counted the attempts anew
	s.Begun = s.Begun || before
	if told := s.Told; before && told != nil && told.Happened != nil && !*told.Happened {
		s.Told = &Told{Undo: told.Undo} // it was true before that attempt
	}
	return s, nil
}

func (s *State) note(step, what, by, why string) {
	if len(s.Events) == maxEvents {
		s.Events = slices.Delete(s.Events, maxEvents/2, maxEvents/2+1)
	}
	s.Events = append(s.Events, Event{At: time.Now().UTC().Truncate(time.Millisecond), Step: step, What: what, By: by, Why: why[:min(len(why), maxWhy)]})
}

func (s *State) encode() []byte {
	text, err := json.Marshal(s)
	if err != nil {
		panic(err) // Data was JSON when it came, and the rest can always be written
	}
	return text
}

// moveTo makes another step the next one. Nobody has begun it.
func (s *State) moveTo(step string) { s.Step, s.Begun, s.Told = step, false, nil }
