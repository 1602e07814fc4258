// Package members tests the life of a cluster in fake time: formation, joins, removals, rejoins, splits, upgrades and health.
//
// members_test.go changes the members step by step. members_faults_test.go adds random faults, and crashpoints_test.go crashes a node at
// chosen steps. damage_test.go and start_test.go use real data directories.
//
// The tests use integration/testkit/simcluster. None runs the program, so an edit of the command line leaves their cached result valid.
package members
