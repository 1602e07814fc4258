package meta

import (
	"errors"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// Result is the outcome of a command, or of a leadership transfer. Nodes send it to each other.
type Result struct {
	Epoch  uint64 `codec:"epoch"`
	Leader string `codec:"leader"` // of a transfer: the new leader
	// Restored is the last restore that is done.
	Restored uint64  `codec:"restored,omitempty"`
	Kind     op.Kind `codec:"kind"`            // of the error, 0 if there was none
	Unmet    bool    `codec:"unmet,omitempty"` // see Command.unmet
	Field    string  `codec:"field"`
	Text     string  `codec:"text"`

	Rules []rule.Rule `codec:"rules,omitempty"` // for a flush
}

// Err returns the error, or nil.
func (p Result) Err() *op.Error {
	if p.Kind == 0 {
		return nil
	}
	return &op.Error{Kind: p.Kind, Field: p.Field, Message: p.Text}
}

// OpResult returns the reply for a client. Its Version is the epoch of the map.
func (p Result) OpResult() op.Result {
	return op.Result{Err: p.Err(), Version: p.Epoch, Unmet: p.Unmet}
}

// Failed returns the result of a change that ended with err.
func Failed(err *op.Error) Result {
	return Result{Kind: err.Kind, Field: err.Field, Text: err.Message}
}

// Refusal is the error for a change that the map does not allow.
func Refusal(err error) *op.Error {
	if field, ok := errors.AsType[*placement.FieldError](err); ok {
		return &op.Error{Kind: op.KindInvalid, Field: field.Field, Message: field.Message}
	}
	return op.Invalid("command", "%v", err)
}
