package clustertime

import (
	"context"
	"time"
)

// Source gives a node its cluster time. See [Clock] for the methods.
type Source interface {
	Start(context.Context)
	Run(context.Context)
	Check()
	Now() int64
	Time() time.Time
	Settle(context.Context)
	Settled() bool
	Recall(ms int64)
	Reading() Reading
	Status() Status
	AwaitsOffset() bool
}
