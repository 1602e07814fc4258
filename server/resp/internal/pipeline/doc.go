// Package pipeline runs the commands of Redis connections. Commands that arrive together share one commit, whatever their kind.
//
// This is the whole way of a command:
//
//	socket → parse → check → the connection's batch → a commit that connections share → replies, in order → socket
//
// One goroutine per connection walks that way. Package resp owns the socket, parses a command, and checks its arguments and the user's
// rights. This package does the rest, and knows no socket.
//
// An event loop can stand in for that goroutine, as long as nothing blocks (lender.go in package resp). It walks the same way with
// [Pipeline.TryAdd] and [Pipeline.TryFlush].
//
// # Units
//
// A unit is a command, a script call, or a whole MULTI block. Its row in the command table gives its [Class]:
//
//   - A local command, such as PING, SELECT or WATCH, runs when it is read. Its reply only keeps its place in the batch.
//   - A command on data joins the batch. It is a read, a write or a message.
//   - A barrier, such as AUTH or SCAN, runs after the units before it. Nothing is read meanwhile.
//
// The batch runs when no further command has arrived, or when it is full. The connection reads nothing until then, so a bulk load waits in
// its client.
//
// # Steps
//
// [Pipeline.Flush] looks at the first unit without a reply, runs one step from there, and queues the replies that are ready (steps.go).
// A step takes one of three ways:
//
//  1. Reads are answered from memory, in a burst under the node's lease (burst.go). Those at the beginning of the input need no unit
//     for that, and an event loop leaves those behind the last write there (inputreads.go). A read that memory cannot answer goes to its
//     group (reads.go). Reads of groups without a replica here share one call per node (remotereads.go).
//  2. Writes that are one operation each go to their group as a series (calls.go). At the leader, the series of all connections become one,
//     right before the commit (sharedseries.go). The reads between them join, an MGET too (manykeys.go).
//  3. Anything else is one job of the executor (job.go). That runs the commands on this node, and commits the changed records. A push to a
//     blocked client goes this way, because the client's pop can join it. A node without a replica of the job's group lets the
//     leader run it (forward.go, host.go).
//
// The first write takes all later writes of the batch into its step (plan.go). So a batch has one commit. Reads stay out of it unless their
// order needs it, and messages are published after it.
//
// At a busy node of a sharded cluster, series and remote reads wait for the next wave (waves.go).
//
// A barrier runs by its handler (handlers.go). So do a blocking pop, and MGET or DEL of several keys, when they have no
// commit to share. Package handlers has the handlers of commands on data.
//
// # Invariants
//
//   - Replies leave in the order of the commands.
//   - Writes take effect in that order, because a connection has one commit in flight. With WRITEORDER key, it has one per group.
//   - A read sees all earlier writes of its connection, and no later one.
//   - No reply and no message leaves before the writes in front of it are committed.
//   - A unit runs again only if its last attempt has certainly had no effect.
//   - No write runs behind one that a start, an outage or overload has dropped (halt.go).
//   - No write or message runs after its client has given up (late.go).
//   - At the cluster port, order and halts apply within each group (groups.go).
//   - Each way passes conn.admitCommand in package resp, and counts its commands by stats.Counters.Count.
//   - No step begins while CLIENT PAUSE holds one of the pending units (pause.go).
//
// See docs/decisions/0090-order-of-pipelines.md.
package pipeline
