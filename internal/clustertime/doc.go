// Package clustertime follows the rules below.
//
// # The rules of a running node
//
// A node advances its cluster time by the monotonic clock. Every 5 s, and at once when its own system clock steps, it asks the voters of
// the meta group for both of their times. Clocks agree if they are within 2 s. A node moves only as far as a majority demands, so one voter
// can never move it beyond the others.
//
// Table of finding and action:
//
//   - a majority's system clocks agree, and are under 2 s from wall time: cluster time runs up to 2% faster or slower until it matches.
//   - they agree, and stay further away for 10 s: the meta leader changes the offset.
//   - they agree, and this node's clock does not: the node hands over its groups, and is given none.
//   - no majority agrees: nothing changes, and health warns.
//   - a majority has another cluster time: the node takes it.
//
// # The time of a starting node
//
// A node stamps no entry before it has the cluster time. Until then, it leaves local and fresh reads to the leader, if there is one. It
// takes the first of these:
//
//  1. The time of running nodes, voters or not. Each node has 1 s to answer before system clocks count.
//  2. The system clocks of a majority of the voters that agrees, less the offset. So an outage of the whole cluster counts against
//     deadlines.
//  3. If it must lead before either is known, it asks all nodes for 2 s. It takes the clocks of a majority of all nodes, if they are within
//     a minute. Otherwise it continues from the last saved time.
//
// System clocks need the right voters and the right offset:
//
//   - A node skips rule 2 while a voter has a newer map.
//   - A node that has lost its map takes no time from system clocks.
//
// Each node saves the cluster time once a minute, and its logs supply the rest. Cluster time never starts before that. If the clocks are
// behind it, the offset changes before the node serves.
//
// # The steps of a set-back
//
//  1. The leader has the meta group raise the log offset by the difference.
//  2. One entry gives the group that offset, and subtracts the difference from its time and from each stored time (op.Hash.ShiftTimes). It
//     waits for prepared transactions, splits and restores.
//  3. The other groups take the offset, and shift nothing.
//
// A group's time is that of its newest entry less the log offset. So stamps never go back: entries in flight stay valid, and the archive
// stays in order.
//
// A shifted key gets a new version, so a script that has read its old deadline runs again. Ids and tokens stay. An attempt that the group
// has found late must stay late, so the group refuses transactions across groups for up to 35 s more.
//
// # The times of the archive
//
// The archive has one object for each change of the offsets. Its times mean the following:
//
// Table of change and times before it:
//
//   - a step forward: are those that the clocks showed. A time that the step has skipped counts by the new clocks.
//   - a step back: count by the new clocks, so no time has two meanings.
//   - a step back of over a minute, after an outage of at least that length: are those that the clocks showed, up to the outage. The
//     cluster has probably started with a wrong clock.
//   - a set-back: are estimated for the period in which the group was ahead.
package clustertime
