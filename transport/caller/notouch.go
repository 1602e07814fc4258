package caller

import "context"

type noTouchKey struct{}

// WithoutTouch returns a context whose reads have [Options.NoTouch]. It is for tools that walk over many keys.
func WithoutTouch(ctx context.Context) context.Context {
	return context.WithValue(ctx, noTouchKey{}, true)
}
