package main

import "slices"

// fault is a change of the product that breaks it, and the tests that must notice.
type fault struct {
	name  string
	what  string // is broken
	edits []edit
	nets  []net  // each of them must catch it
	tags  string // of the build in which they must
}

// edit replaces a text that the product's code has exactly once, in whichever file.
type edit struct{ old, new string }

// net is the names of tests, of which one must fail.
type net []string

// order is all workloads through all troubles, in fake time. What they were told is
// checked by search for an order that explains it.
var order = net{"TestSimOrderHolds"}

// agreement is what replicas have applied through random faults of disks, links and processes.
var agreement = net{"TestReplicasAgreeWhateverBecomesOfTheirDisks"}

// freshReads counts in fake time, and reads at all nodes.
var freshReads = net{"TestSimFreshReadsAreNeverOld", "TestSimReplicasWithLeasesAskNobody"}

// faults are those that the tests must catch, by subject: each faults_*.go has some.
var faults = slices.Concat(writeFaults, readFaults, lockFaults, workFaults, counterFaults, memberFaults, startFaults, nodeFaults, archiveFaults, reuseFaults, compressionFaults, resetFaults, loadFaults)

// needs returns a test that must catch f and is among those, if there is one.
func (f fault) needs(tests map[string]bool) (name string, ok bool) {
	for _, name := range slices.Concat(f.nets...) {
		if tests[name] {
			return name, true
		}
	}
	return "", false
}
