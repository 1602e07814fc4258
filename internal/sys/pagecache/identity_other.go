//go:build !linux && !darwin

package pagecache

// Of returns an identity that survives nothing.
func Of(string) Identity { return Identity{} }
