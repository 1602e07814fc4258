// Package readlevel has the names of the read levels.
package readlevel

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Parse returns the level with that name: fresh, available, linearizable, session, local, or bounded=AGE with a
// duration such as 2s. bound is that age in ms, else 0.
func Parse(text string) (level op.Level, bound uint64, err *op.Error) {
	if age, ok := strings.CutPrefix(text, "bounded="); ok {
		d, err := time.ParseDuration(age)
		if err != nil || d < time.Millisecond || d > op.MaxBound*time.Millisecond {
			return 0, 0, op.Invalid("read", "%q is no age between 1ms and %v", age, op.MaxBound*time.Millisecond)
		}
		return op.Bounded, uint64(d.Milliseconds()), nil
	}
	for _, l := range []op.Level{op.Local, op.Session, op.Linearizable, op.Fresh, op.Available} {
		if text == l.String() {
			return l, 0, nil
		}
	}
	return 0, 0, op.Invalid("read", "%q is no read level; it must be fresh, available, linearizable, session, bounded=AGE or local", text)
}
