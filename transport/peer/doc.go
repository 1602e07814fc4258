// Package peer carries all traffic between nodes: the Raft messages of all groups, and calls
// of the packages above.
//
// # Connections
//
// A node opens one connection to each other node that it sends requests to, or that has
// connected to it. Its requests go out on this connection, and the answers come back. So
// there are two connections per pair of nodes, however many groups they share. Each snapshot
// has a connection of its own, so that it does not delay other messages. If that breaks, the
// transfer continues on the next one, see snapshot.go.
//
// If the connections of a node have ended, and its host refuses new ones, its process has
// ended: the node is gone, see [Config]. A silent node is never called gone.
//
// Both sides first introduce themselves, see [Identity]. Only members of the same cluster
// may exchange Raft messages. Calls are also possible with nodes that have no cluster yet,
// so that clusters can form. A node talks to one process of each member at a time, see process.go.
//
// Until a connection has proved to be of a member, it is a stranger's. A stranger is told no
// ids, may only send small frames, and gets one call at a time. If strangers have too many
// connections, the oldest one is closed. So they cannot keep members out.
//
// If the node has certificates, connections use TLS, and a certificate speaks for one node. Each
// side compares it with the introduction of the other one. See proof.go.
//
// Pings keep each connection alive, and measure its round trip and its loss. See measure.go.
//
// # Frames
//
// After the handshake a connection carries frames. Integers are little-endian:
//
//	length  uint32  of the body, checked before memory is taken
//	sum     uint32  CRC-32C of the body
//	body:
//	  kind    uint8
//	  id      uint64  of the request; its answer repeats it
//	  target  uint8 length and as many bytes: the replica that a Raft message is for
//	  payload
//
// Senders append frames to a buffer. One goroutine per connection writes the buffer, so that
// frames of many groups share a system call. A frame of more than 256 KiB is sent in parts,
// with other frames between them. So heartbeats do not wait for the large values of another
// group.
//
// # How it differs from other transports for hashicorp/raft
//
// [Network.Transport] returns a raft.Transport per replica. Four differences avoid faults of
// the library:
//
//   - Heartbeats go to Raft's main loop, like every other message. Raft also offers a handler
//     that runs beside the main loop. It races with changes of the term (hashicorp/raft issue
//     695), after which replicas may apply different commands at the same index. While the loop
//     stores an append, the transport answers heartbeats of that term, see appending.go.
//   - There is no pipelining. One refused append can block the pipeline for ever, while
//     heartbeats look healthy (issue 612). Entries are batched above instead.
//   - AppendEntries shortens a long request in place. Raft then looks at the same request to
//     see how far the follower got, and sends the rest next.
//   - AppendEntries never announces a commit index beyond the entries that it sends. The
//     follower may have other entries there, of another leader, and Raft would apply them.
package peer
