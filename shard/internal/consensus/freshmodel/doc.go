// Package freshmodel is a model of reads that every replica answers from its own memory, and that
// show all that was acknowledged before them. Its test follows all runs of the protocol in small
// worlds, and looks for an answer that is too old. The package has no code for a node. Decision 0041
// explains it.
//
// # The protocol
//
// A replica's state is old for two reasons only. An entry has not arrived, or the replica does not
// know yet that the entry is committed. A lease excludes the first reason. A mark shows the second.
// A replica with a lease is a holder.
//
//   - mark: before a replica acknowledges an entry, it notes the entry's index as the mark of each key
//     that the entry names. Leaders do the same. Marks only grow. Keys with the same hash share one
//     mark, which costs a wait and nothing else.
//   - read: a read loads the mark of its key, and looks whether there is a lease by the present time.
//     The order of these two is free. Then it waits until the state has reached the mark, or the end
//     of the log if that is nearer. Then it reads the state.
//   - pass: at a leader that has released an entry of its own term, a read loads no mark. Nobody has
//     seen more than its state shows: it tells others of its own entries only after it has applied
//     them, and a successor releases nothing before this holder has left its term. Entries of older
//     terms may be told before they are applied, so that all replicas replay a log at the same time.
//   - lease: a replica notes the time, and asks the leader. The leader makes it a holder, and then
//     notes up to which index entries are released. A majority confirms the leader's term. The lease
//     begins when the state has reached the index. It ends a fixed time after the question. A leader
//     gives no lease before it has released an entry of its own term. A replica that has restarted
//     has no lease before it has applied its old log.
//   - release: a leader releases an entry when it is committed, is on the leader's disk, and no holder
//     lacks it. Only then does it apply the entry, answer, and tell others of the commit. The same
//     lock covers the holders, the noted index, and the release. No such lock is needed if the leader
//     notes the committed index in place of the released one. A lease then begins a little later.
//   - apply: a replica applies at once what a leader has told it to be committed. All other entries
//     wait for the disk and the holders, also if the replica leads no longer.
//   - announce: a follower may learn of a commit any time later, also after leases have ended and
//     begun. So a leader can delay the announcement for followers that nobody reads.
//   - succeed: a new leader treats all others as holders. It asks a majority which older terms they
//     have confirmed, and when. It waits for the length of a lease after the latest of these times. A
//     voter notes the time, and then looks at its term and confirms. A leader notes its own questions.
//     A replica that tells its term with its question confirms the leader by that, and notes it. A
//     voter that has restarted names its start.
//   - farewell: a replica can tell a leader that it has dropped its leases. It first drops them, and
//     the questions without an answer. The message ends what the replica asked for before it, and
//     nothing that it asked for later.
//   - snapshot: a snapshot has released entries only. If a replica gets an older state than it had, it
//     drops its lease, and its reads begin again.
//   - transaction: the entry that prepares a transaction marks its keys. A read of a locked key waits.
//     The transaction is committed when all groups have released their first half. Splits and restores
//     do the same: an entry without marks locks all keys of the group. Only when it is released does
//     the cluster map say who answers now, and with which records.
//   - members: a leader removes a replica only when that one holds no lease, and gives it none after
//     that. While a change is not committed, nobody gets a lease. A replica that has lost its log comes
//     back under another name. Replicas without a vote are holders, too. Two changes of the voters are at
//     least the length of a lease apart, and so are the first one of a leader and its election.
//
// # Quiet connections
//
// A node that stops in good order costs no wait. Two nodes that share a group keep a connection for this,
// which carries only a last byte after the greeting. Below, the end of a connection means that byte.
//
//  1. A living process that closes the connection first drops its leases, and its questions without
//     an answer. It never reads from that connection again. So the other side may close its end
//     without any of this.
//  2. A question for a lease names the connection to the leader's node. When the leader reads the end
//     of that connection, the replica is no longer a holder by this question. It remains a holder by
//     a later question that named another connection, and by what older leaders gave it.
//  3. When a leader asks a voter to confirm its term, it names the connection to the voter's node. The
//     voter notes the time, the leader and the connection.
//  4. A voter that answers a new leader says of each older leader whether the connection has ended
//     since. If so, the confirmation does not count for the leases of that older leader. It still
//     counts for the leases of all others.
//  5. A close without the byte, a reset, a timeout and a refused connection end nothing.
//
// So a successor waits neither for the dead leader, nor for the end of the leases that the dead leader
// gave: these holders live, and acknowledge the successor's entries.
//
// # What is modelled
//
// group_test.go has a Raft group of three replicas, where any of them may pause between two steps.
// members_test.go has the changes of members, with four replicas and without reads. worlds_test.go
// lists what is searched.
//
// Some steps are one where a pause between them could only make the answer newer, or the lease
// shorter: a replica notes the time and its question arrives; a read finds a lease and ends.
//
// Not modelled:
//
//   - reads of several keys, scans, eviction and expiry
//   - groups with more than three voters, apart from the changes of members
//   - farewells with three terms: that world is too large
//   - changes of members together with anything else
//   - a transaction that is aborted, or whose other group is more than a value that all see at once
//   - whether waits end: only that a read does not wait for an entry that no log has
package freshmodel
