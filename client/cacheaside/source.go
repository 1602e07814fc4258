package cacheaside

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
)

// PanicError is the panic of a loader. Loaders run in goroutines of their own, so it carries their stack.
type PanicError struct {
	Value any // that the loader gave to panic
	Stack []byte
}

func (e *PanicError) Error() string {
	return fmt.Sprintf("the loader panicked: %v\n\n%s", e.Value, e.Stack)
}

// Unwrap returns Value, if that is an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// panicked marks the panic of the flight's own source. A source may also return a PanicError that it has got from another flight.
type panicked struct{ *PanicError }

func (p panicked) Unwrap() error { return p.PanicError }

// ownPanic does not unwrap err, since a wrapped panic is that of another source.
func ownPanic(err error) (p panicked, isPanic bool) {
	p, isPanic = err.(panicked)
	return p, isPanic
}

// passOnPanic panics in the goroutine of the caller whose source has done so.
func passOnPanic(err error) {
	p, isPanic := ownPanic(err)
	if isPanic {
		panic(p.PanicError)
	}
}

var errGoexit = errors.New("the loader has ended its goroutine")

// sourceResult is what a source has returned.
type sourceResult struct {
	outcomes []Outcome
	err      error
}

// start calls the source in a goroutine, which nobody waits for: a source may ignore its context. It calls ended after the source.
func (s Source) start(ctx context.Context, keys []string, ended func()) <-chan sourceResult {
	results := make(chan sourceResult, 1)
	go func() {
		result := sourceResult{err: errGoexit}
		defer func() {
			value := recover()
			if value != nil {
				result.err = panicked{&PanicError{Value: value, Stack: debug.Stack()}}
			}
			ended()
			results <- result
		}()
		result.outcomes, result.err = s(ctx, keys)
		if foreign, isPanic := result.err.(panicked); isPanic {
			result.err = foreign.PanicError
		}
	}()
	return results
}
