// Package keyevents sends keyspace events, the Pub/Sub messages about changes of keys.
//
// Each port has a [Notifier]. It follows the change feed while a client of that port subscribes to such a channel:
//
//	change feed → the names of the change's events → notify-keyspace-events → broker → this port's subscribers
//
// A command can log the names of its events, such as lpush, in front of its change. Any other change is named after its kind, such as set
// or expired.
//
// The plain port sends the events of all groups (notifier.go). The cluster port sends those of the entries that this node has proposed
// (clusterport.go).
//
// # Invariants
//
//   - A node sends these events only to its own clients, never to another node.
//   - No subscriber misses an event silently. While events are on, a gap disconnects the confirmed subscribers.
//   - A subscription is confirmed after the follower has begun. If that takes too long, the wait counts as a gap.
//   - The follower runs even while events are off. Otherwise it would miss the first ones after CONFIG SET.
//
// # Names in the log
//
//   - A transaction lists the events that it has caused at each key.
//   - DEL of one key needs no name. Nor does a SET without a TTL, while the class $ is on and n is off.
//   - A series of other simple writes begins with the names that each one has if it changes its key (op/feed_seriesnames.go). The replicas
//     add new, hexpired and the del of an emptied collection. That takes a few bytes per write.
//   - The executor runs the writes whose events depend on more, such as XADD, LTRIM, HDEL and ZADD with options. It also runs a single pop,
//     removal of elements or conditional SET, which needs no commit if it changes nothing.
//
// # The event lease
//
//   - After 16 commits that need names, the node asks all others whether they have a subscriber for __key… channels. If none has, the lease
//     lasts one second. Further writes renew it twice a second.
//   - A node's first subscriber revokes all leases, and waits for the writes under them. Otherwise it would get set for each of those. It
//     then commits an empty entry in each group, and its events start there.
//   - If a node does not answer, the subscriber waits until the lease has expired. A node that has just started assumes that it has granted
//     one.
//   - After a refusal or a revocation, a node asks again in 5 s. While any node is slow or down, all writes have names.
//
// See docs/decisions/0045-feed.md and docs/decisions/0107-cluster-port.md.
package keyevents
