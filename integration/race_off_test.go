//go:build !race

package integration

const (
	raceEnabled = false
	simSeeds    = 4  // simulations of all workloads
	fewSeeds    = 2  // simulations of one workload
	seconds     = 30 // of fake time that these last
)
