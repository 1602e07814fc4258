// Package consensus tests replication in fake time: elections, read levels, leases, failing disks, witnesses and wrong clocks.
//
// basic_test.go has the smallest simulation. order_test.go runs all workloads under all faults. The scenarios of elections are text
// files in testdata.
//
// The tests use integration/testkit/simcluster. None runs the program, so an edit of the command line leaves their cached result valid.
package consensus
