//go:build !unix

package admin

import "time"

// processorTime is known on Unix only.
func processorTime() (user, system time.Duration) { return 0, 0 }
