// Package server runs Ringraft inside a Go program.
//
// [New] runs a node. The fields of its [Config] are the flags of `ringraft server`. The zero value
// is a node that keeps its data in memory and is a cluster by itself.
//
// [NewLocal] runs a whole cluster for a test. It starts within milliseconds and needs no disk. The
// program under test uses it like any other cluster:
//
//	func TestVisitorsAreCounted(t *testing.T) {
//		cluster := server.NewLocal(t, server.LocalConfig{})
//		cache, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints()})
//		if err != nil {
//			t.Fatal(err)
//		}
//		defer cache.Close()
//		visitors := counter{cache}
//		...
//
// The whole test is in visitors_test.go of this package. Programs that use Redis or HTTP find the
// cluster at the addresses from [Local.Redis] and [Local.HTTP].
//
// # Invariants
//
//   - A node opens its parts one after the other, and each uses only those before it. If one fails, New closes the others.
//   - A node does no work of its own before all its ports are open.
//   - Each listener has one owner: the node, until a front or the network takes it.
//   - A node that stops hands over its leaderships first, then answers open requests, then completes its archive.
//   - A flag changes a setting of a running cluster only if it was edited since the last start, or if nobody has chosen that setting.
//   - All fronts for clients share one budget of memory and one limit on connections. The admin port uses neither.
package server
