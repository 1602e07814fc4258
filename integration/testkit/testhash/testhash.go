// Package testhash has the flag -redis-slots, with which tests form their clusters with Redis's slots.
package testhash

import (
	"flag"

	"github.com/ringraft/ringraft/internal/op"
)

var redisSlots = flag.Bool("redis-slots", false, "form clusters with Redis's slots")

// Hash returns the hash for the clusters of tests.
func Hash() op.Hash {
	if *redisSlots {
		return op.RedisHash
	}
	return op.XXHash
}
