package timing

import (
	"time"

	"github.com/ringraft/ringraft/internal/sys/backoff"
)

const (
	// Tick is the period of a node's maintenance. Other periods are multiples of it, so an idle node wakes up once for all of them.
	Tick = 150 * time.Millisecond
	// MinLeadership is how long a leader leads at least before it hands over by itself.
	MinLeadership = 3 * time.Second
	// ChangeTimeout is how long a move or a split may make no progress before it is aborted. The next plan may choose another node.
	ChangeTimeout = 5 * time.Minute
	// SilentNode is how long a request waits for a node that is not known to lead, before it tries another one.
	SilentNode = 100 * time.Millisecond
	// PollPause is the time between two checks of a condition that clients wait for.
	PollPause = 5 * time.Millisecond
)

// Retries are the pauses between two tries of a call.
var Retries = backoff.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond}
