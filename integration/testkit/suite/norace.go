//go:build !race

package suite

const (
	Race       = false
	SimSeeds   = 6  // simulations of all workloads
	FewSeeds   = 3  // simulations of one workload
	SimSeconds = 30 // of fake time that these last
)
