//go:build !unix

package processors

import "time"

// Time is known on Unix only.
func Time() (user, system time.Duration) { return 0, 0 }
