// Package process tests real server processes: kills, restarts, full disks, cut networks, memory limits and upgrades.
//
// A test starts its cluster with integration/testkit/livecluster. crash_test.go has simple examples. For random faults, a test describes
// its clients as a feature (features_test.go), and runs them under the nemesis (nemesis_test.go). TestEverythingAtOnce runs all features
// on one cluster.
//
// Tests that build an earlier release belong here, so that each release is built once. Tests that mount disks or create network
// namespaces are skipped without the right to do so.
package process
