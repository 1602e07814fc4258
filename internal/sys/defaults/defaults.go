// Package defaults fills in what a configuration leaves out.
package defaults

import (
	"cmp"
	"fmt"
	"time"
)

// Set replaces a zero by a default, and refuses a negative number. name is the field, for the
// error.
func Set[T int | int64 | time.Duration](name string, v *T, otherwise T) error {
	if *v < 0 {
		return fmt.Errorf("%s is %v; it must not be negative", name, *v)
	}
	*v = cmp.Or(*v, otherwise)
	return nil
}
