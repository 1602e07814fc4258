// Package timeshift moves times from one scale to another. See docs/decisions/0108-cluster-time.md.
//
// Invariant: a shift never turns a time into 0, which means none, and never overflows.
package timeshift

import "math"

// Tolerance is how far a group's time may be ahead of cluster time before it counts as wrong, in ms.
const Tolerance = 5000

// Add returns a time that is so many ms later. 0 is no time, and stays 0. Any other time stays positive.
func Add(ms, by int64) int64 {
	switch {
	case by == 0 || ms <= 0:
		return ms
	case by > math.MaxInt64-ms:
		return math.MaxInt64
	}
	return max(ms+by, 1)
}

// Excess returns how far a group's time is ahead of cluster time, or 0 within the tolerance.
func Excess(group, cluster int64) int64 {
	if group-cluster <= Tolerance {
		return 0
	}
	return group - cluster
}
