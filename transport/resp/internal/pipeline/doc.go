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
//     right before the commit (sharedseries.go).
//  3. Anything else is one job of the executor (job.go). That runs the commands on this node, and commits the changed records. A push to a
//     blocked client goes this way, because the client's pop can join it. A node without a replica of the job's group lets the
//     leader run it (forward.go, host.go).
//
// The first write takes all later writes of the batch into its step (plan.go). So a batch has one commit. Reads stay out of it unless their
// order needs it, and messages are published after it.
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
// # The order of writes and reads
//
//   - If each write is one operation, and they form at most two runs within one group each, these go out as series, one after the other.
//   - Otherwise the executor commits them in one transaction. That takes one round trip in one group, and two over several. Each command
//     can still fail by itself.
//   - Messages are published with the commit, or after it.
//   - A read runs after all earlier writes, and before a later write of its key. If there is none, it runs after the commit, and stays out
//     of the log. Such reads form one burst, with the replies of the writes between them.
//
// Observers must not see a later write without an earlier one:
//
//   - A fresh read that must ask the leader holds back the following reads of its pipeline.
//   - MGET and EXISTS ask all groups at once. The result stands if the node has received no write of the keys meanwhile, or if a second
//     round finds the same versions. A key that is created and deleted between two rounds goes unnoticed.
//   - If only one group has changed, a further round checks the other groups. The result then shows the instant at which the busy group was
//     read. If several groups keep changing, a transaction reads the keys.
//   - At a node that lacks a replica, reads travel in batches. If that declines an MGET, a first round gets only versions and sizes. The
//     second one asks for up to 128 MiB of values at once.
//
// # The kinds of shared commits
//
//   - Series. Writes to one group become one operation, with up to 1,000 independent steps. Later commands on their keys join it or wait. A
//     series has one session number, so its order survives a failover.
//   - Shared series. At a group's leader, the small series of all connections become one, right before the commit. Rights are checked
//     before a series joins. A shared series waits for no locked key: if it is refused, each part is sent by itself.
//   - Batches. Scripts, MULTI blocks and other commands share a transaction, but fail separately.
//   - No-op writes. A write that changes nothing, such as DEL of a missing key, is answered like a fresh read. This is allowed only if no
//     earlier attempt may have been applied.
//   - Splices. APPEND, SETRANGE and SETBIT log only the changed part. So does the executor.
//
// # The rules of event loops
//
//   - The loop runs complete commands that are one operation each, through the same checks and the same pipeline. It never waits for a
//     client. It waits for a commit only if the connection's user changes, or a command is refused for an outage, while writes are pending.
//   - For anything else it gives the connection back, with the batch as it is. Timeouts, halts and barriers therefore exist only once.
//   - A connection whose loans end early tries less and less often. One that pauses for a second returns to its goroutine.
//   - Connections with a rate limit or linearizable reads are never lent. With CLIENT TRACKING, a loop runs only bursts of reads.
//   - With TLS, a loan begins only while no bytes wait in its buffers, because the kernel reports no event for those.
//
// # Admission under overload
//
//   - Scripts and short pipelines have a queue of their own, so they do not wait behind bulk loads. Reads and single small writes skip the
//     queues, unless they are part of a batch.
//   - Work counts for one second at most, so a locked key or a group without a leader cannot stop the others.
//   - Once a batch has waited for --resp-max-wait, new ones are refused at once if the queue's length and rate predict as long a wait. No
//     wait exceeds the flag by more than 5 s.
//   - At most three commands are refused at once for each admitted one. Further ones wait, which slows down clients that retry in a loop.
//   - A connection's own backlog causes no refusal, because it looks exactly like redis-cli --pipe.
//
// See docs/decisions/0090-order-of-pipelines.md.
package pipeline
