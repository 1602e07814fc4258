// Package budget shares a node's memory for requests and replies among its clients. There is one rule: a request that lacks memory waits
// its turn.
//
// Each connection has an [Account]. A request takes this way:
//
//  1. Before it takes much memory, it reserves that with [Account.Await]. While the budget has plenty, that is one addition.
//  2. Otherwise it joins the queue (queue.go). A review looks at all holders, and decides who goes on (review.go, ledger.go).
//  3. It charges what it takes, with [Account.Add] or a [Part]. A charge within the reservation costs nothing more. So a value can pass
//     from one part to the next, and no other request gets its memory in between.
//  4. [Account.EndRequest] returns the rest of the reservation.
//
// Some memory cannot wait, such as a message for a subscriber, or the reply to a committed write. It is charged without a reservation.
// While the budget is exceeded, a connection with such memory starts no further request ([Account.AwaitRoom]).
//
// # Invariants
//
//   - All requests but the largest fit into the limit. The largest may also use the memory that records leave, or that eviction frees.
//   - The other requests leave half of all memory to the largest one, which passes the queue. So it can finish while they wait.
//   - Small requests pass the queue too, within a share of their own. Others pass a waiter that earlier requests hold up (overtaking.go).
//   - Eviction begins only after the request's rights and quotas were checked (claims.go).
//   - A connection is closed only if it holds more than [Allowance]. Either its client has stalled while others need that memory, or it
//     has the most unreserved memory when the node runs out.
//   - Memory that connections share counts once ([Shared]).
//
// Locks are taken in this order: the connection's, the account's, the budget's. A review holds none while it calls out.
//
// # Why waiting does not deadlock
//
//   - A value reserves twice its size in one step, once 16 KiB of it have arrived. So a waiting request usually holds nothing.
//   - A Redis command that lacks memory in the executor is dropped, and runs again after the wait. So it holds no keys meanwhile.
//   - Requests that grow leave half of all memory to the largest one. If it needs more than that, the youngest waiters that hold memory get
//     TRYAGAIN.
//   - Clients need not read their replies. So a stalled client is disconnected, but only if that lets a waiter go on, or brings the budget
//     back within its limit.
//   - Scripts wait in the same way for the memory of their Lua values, within a share of their own.
//
// # Evictions for requests
//
// The node evicts only if waiting cannot help (server/sparememory.go). It sends evict to each of its groups, with the bytes that may stay.
// That goes through the log, so replicas evict alike, and a repetition does no harm. A replica does the same when a long value arrives from
// another node. Long values in the records go last if the request may be reading one.
//
//   - A replica first catches up with its leader. Otherwise it would evict for a value that was deleted long ago.
//   - From feature level 60 on, evict-own first takes the other keys under the request's rule.
//
// See docs/decisions/0096-memory-of-nodes.md.
package budget
