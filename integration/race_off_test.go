//go:build !race

package integration

const (
	raceEnabled = false
	simSeeds    = 6  // simulations of all workloads
	fewSeeds    = 3  // simulations of one workload
	seconds     = 30 // of fake time that these last
)
