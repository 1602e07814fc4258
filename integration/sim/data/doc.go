// Package data tests operations on records in fake time: expiry, eviction, scans, watches, locks, queues and transactions.
//
// Begin with data_test.go for single keys, and with txn_test.go for transactions over several groups.
//
// The tests use integration/testkit/simcluster. None runs the program, so an edit of the command line leaves their cached result valid.
package data
