//go:build race

package suite

// The race detector multiplies the work by ten, and sees no more in many runs of the
// same code than in a few.
const (
	Race       = true
	SimSeeds   = 3  // simulations of all workloads
	FewSeeds   = 1  // simulations of one workload
	SimSeconds = 12 // of fake time that these last
)
