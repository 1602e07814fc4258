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
// # The limits on socket buffers
//
//   - TCP_NOTSENT_LOWAT limits the unsent bytes. The rest of a reply stays in the budget, where a message counts once. SO_SNDBUF would also
//     limit the bytes in flight, and slow distant clients down.
//   - TCP_WINDOW_CLAMP limits a receive buffer that the kernel has enlarged beyond its part. A lower SO_RCVBUF would drop bytes in flight.
//     No buffer grows while the node is behind with reading.
//   - The node measures the buffers ten times a second, or twice with 10,000 sockets. A burst can exceed the limit in between.
//   - The few sockets of the peer port and of --admin have no limit.
//
// # The limits and sampling of metrics
//
//   - The --admin port has its own limits: 32 connections, 4 scrapes at once, and 60 s per profile. So it answers when the node is
//     overloaded.
//   - A scrape reads what cluster status reads. Only requests and disk writes are counted as they happen. Of simple reads and native
//     requests, one in 16 is timed.
//   - Queues, outboxes and sagas have no such counters. A scrape starts a survey of the groups that the node leads, and waits at most 1 s
//     for it. The survey walks all keys in short steps. It then rests 50 times as long as it took, at most 5 minutes.
//   - Labels never contain keys, clients or addresses. Names of queues, outboxes and sagas are limited to 100 each. ringraft_problems has
//     one series per cause.
//   - If a write takes 5 ms or more, its result says where the time went.
//   - Config.Trace is a plain function, because OpenTelemetry would add seven modules to every client.
package server
