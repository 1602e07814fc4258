// Package fronts tests what clients see of real server processes: the command line, HTTP, the Redis port and the native port.
//
// keys_test.go and fronts_test.go use the same data through several fronts. hostile_test.go and wire_linux_test.go send bad input, which
// must not disturb other clients.
//
// A test starts its cluster with integration/testkit/livecluster, and talks only to that cluster.
package fronts
