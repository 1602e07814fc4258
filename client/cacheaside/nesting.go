package cacheaside

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// A source may read other keys of its cache, such as the parent of a row. If it waited for their loads, it could wait for its own batch,
// or for another batch that waits for it. So such a read gets an independent flight. That joins no other flight, and also loads the keys
// whose leases others hold. It stores only those whose leases it gets.

// maxNesting is the depth at which an independent flight is refused. It ends the recursion of rows that need each other.
const maxNesting = 1000

var errCycle = op.Invalid("loader", "has called the cache again %d times within one load: its keys probably need each other", maxNesting)

// sourceFrame is a running source. The context of that source has it.
type sourceFrame struct {
	outer *sourceFrame // the source that has caused this load, or nil
	keys  []string
	depth int
}

// frameKey keeps the frames of each cache apart. So the reads of another cache still share their loads.
type frameKey struct{ loads *Loads }

// frameOf returns nil for a caller that is not a source of l.
func (l *Loads) frameOf(ctx context.Context) *sourceFrame {
	frame, _ := ctx.Value(frameKey{l}).(*sourceFrame)
	return frame
}

// withFrame returns the context for the source of these keys.
func (l *Loads) withFrame(ctx context.Context, keys []string) context.Context {
	frame := &sourceFrame{outer: l.frameOf(ctx), keys: keys, depth: 1}
	if frame.outer != nil {
		frame.depth += frame.outer.depth
	}
	return context.WithValue(ctx, frameKey{l}, frame)
}

// couldDeadlock reports whether a source must not wait for other loads of these keys. Loads of single keys wait only for the keys that
// they need, so they can share their loads.
func (f *sourceFrame) couldDeadlock(missing []Missing) bool {
	for frame := f; frame != nil; frame = frame.outer {
		isOwnKey := func(m Missing) bool { return m.Key == frame.keys[0] }
		if len(frame.keys) > 1 || slices.ContainsFunc(missing, isOwnKey) {
			return true
		}
	}
	return false
}
