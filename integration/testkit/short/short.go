// Package short keeps "make test" quick. That runs with -short, and CI without.
package short

import "testing"

// Skip skips a test under -short. It is for tests that take several seconds, or build another release.
func Skip(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run it without -short, or with make test FULL=1")
	}
}
