package sharedlog

import "errors"

var (
	// ErrCorrupt: something that was written is missing or not as it was written.
	ErrCorrupt = errors.New("corrupt log")
	// errClosed: the log was closed, or the view was dropped.
	errClosed = errors.New("log is closed")
)
