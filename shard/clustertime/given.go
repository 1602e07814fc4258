package clustertime

import (
	"context"
	"time"
)

// Given stands in for a [Clock] if a program decides the time itself. It returns ms since the Unix epoch, and is always believed.
type Given func() int64

func (Given) Start(context.Context)  {}
func (Given) Run(context.Context)    {}
func (Given) Check()                 {}
func (Given) Settle(context.Context) {}
func (Given) Settled() bool          { return true }
func (Given) Recall(int64)           {}
func (Given) Status() Status         { return Status{} }
func (Given) AwaitsOffset() bool     { return false }
func (g Given) Now() int64           { return g() }
func (g Given) Time() time.Time      { return time.UnixMilli(g()) }

// Reading lets other nodes count it as a system clock.
func (g Given) Reading() Reading { return Reading{System: time.Duration(g()) * time.Millisecond} }
