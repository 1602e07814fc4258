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
//   - Eviction frees no more than the largest request and an eighth of the limit.
//   - Nothing is evicted for a request before it is known to change records. Then it evicts what it stores, or what it would lack even by
//     itself (purpose.go).
//   - A connection is closed only if it holds more than [Allowance]. Either its client has stalled while others need that memory, or it
//     has the most unreserved memory when the node runs out.
//   - [Discardable] memory goes first.
//   - Memory that connections share counts once ([Shared]).
//
// Locks are taken in this order: the connection's, the account's, the budget's. A review holds none while it calls out.
//
// See docs/decisions/0096-memory-of-nodes.md.
package budget
