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
// See docs/decisions/0045-feed.md and docs/decisions/0107-cluster-port.md.
package keyevents
