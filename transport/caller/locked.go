package caller

import "context"

type onLockedKey struct{}

// OnLocked returns a context whose calls run note each time that they wait for a locked key. Their group is not silent then.
func OnLocked(ctx context.Context, note func()) context.Context {
	return context.WithValue(ctx, onLockedKey{}, note)
}

func noteLocked(ctx context.Context) {
	note, isSet := ctx.Value(onLockedKey{}).(func())
	if isSet {
		note()
	}
}
