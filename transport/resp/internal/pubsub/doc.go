// Package pubsub follows the rules below.
//
// # The backlogs of plain messages
//
//   - Only one call to a node is in flight, and waiting messages share the next. They are numbered, and sent again until the node confirms
//     them.
//   - Publishers do not wait for a slow node. Its announced subscribers count instead.
//   - A backlog that gets too large or too old is replaced by a notice of the gap. Messages and notices carry their age, so they do not
//     affect later subscribers.
//   - A backlog dies with its node. So that node reports it to the others twice a second. If the reports just stop, they send the notice.
//     Disconnecting at every death of a node would be simpler, but would itself cause gaps.
//
// # The order of committed messages
//
// Two rules keep a connection's order across both ways, and across groups:
//
//   - After the commit, its node sends a fence like a plain message. The receiver reads the group up to that index before it continues, at
//     the leader if necessary.
//   - A commit names its node's backlogs. A slow node delivers it only after its backlog.
//
// Two kinds of commits have no fence at first:
//
//   - The receiver has no subscriber for it. One may come before its replica has the commit. So the sender keeps the last skipped fence of
//     each group for 30 s. After the receiver's topics change, these go in front of the next message. The receiver obeys every fence,
//     whatever its channel and age.
//   - The outcome is unknown, so there is no index. Waiting for it would stop PUBLISH for the whole outage. Instead, messages name their
//     connection and its epoch, which grows with each UNKNOWN. A message that arrives behind a later epoch disconnects its subscribers.
//
// A commit over several groups needs a place in the order of each (internal/redis/messagelog):
//
//   - The home group logs the messages at Decide, with the index of each Prepare. A reader first reads the participants up to these.
//   - Each participant logs a marker at Finish. A reader passes it only after it has delivered the messages.
//
// Both rules point back in time. Waiting for all markers instead could deadlock, because two commits can finish in different orders in two
// groups.
//
// # The rules of directories
//
//   - A subscription is confirmed after the other nodes have acknowledged it. That costs SUBSCRIBE one round trip, which all subscriptions
//     of a pipeline share.
//   - A directory is valid for one connection between two nodes. So restarts and downgrades need no heartbeat, and idle nodes send nothing.
//   - After a failed announcement, a node sends its whole list again.
//   - A node's directories share 32 MiB, or an eighth of its memory for clients if that is less.
//   - A node without a valid directory gets all messages. That covers nodes that have just connected, that have too many channels, or that
//     run release 1.1.0.
package pubsub
