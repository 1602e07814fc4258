//go:build !linux && !darwin

package clustertime

import "time"

// asleep is unknown on this system. After the machine has slept, the node's clock is late.
func asleep() time.Duration { return 0 }
