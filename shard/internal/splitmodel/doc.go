// Package splitmodel is a model of how groups are divided, see decision 0048. Its test follows all runs
// of the protocol in a small world. The package has no code for a node.
//
// The model looks at one slot, at clients that write to it, and at a follower of the first group that
// has a lease. The cluster may begin two changes, one after the other. Each may divide any group, and may
// take the slot away or not.
//
// Leaders have no memory here. If somebody once had a reason to send a message, it can arrive at any
// time later, and more than once. So a leader may die after each step, a new one can go on, and the old
// one may still send.
//
// A second model, in room.go, follows the memory of a full node whose replica of the child is dormant.
//
// Not modelled:
//
//   - Raft, within a group: all replicas begin with the same state, and agree on one log
//   - replicas of the child that lag, evictions, watches, and the ids of new sessions
//   - transactions over several groups, for which a split waits
package splitmodel
