// Package client is the Go API of a Ringraft cluster.
//
// Make one [Client] with [New], and share it: any number of goroutines may use it at the
// same time. It learns the cluster map from any node, and sends each call straight to a
// node that can serve it.
//
// # Keys
//
// The hash of a key chooses one of 4,096 slots. Each slot belongs to a group of replicas. If a
// key has a {tag}, only the tag is hashed: "{u7}/name" and "{u7}/cart" are always in one group.
// When memory is full, the cluster evicts records that are not [Protected].
//
// # Reads
//
// A read shows every write that was acknowledged before it began, whoever wrote it. If an
// older answer is good enough, choose a [Level], for one read with [At] or for all reads
// in [Config].Read. Such a read needs no majority, and any replica can answer it.
//
// # Outcomes
//
// A call without an error was done. Every error of a call matches one of these with errors.Is:
//
//   - [ErrNotFound]: the key does not exist.
//   - [ErrRefused]: the request breaks a rule, or the value does not allow it. Nothing
//     happened. The same call cannot succeed. A missing right is a refusal, too.
//   - [ErrFenced]: a refusal, because the lock is no longer held.
//   - [ErrOutOfMemory]: a refusal, because protected records fill the memory.
//   - [ErrUnavailable]: no node could serve the call in time. Nothing happened.
//   - [ErrConditionNotMet]: the condition of the write did not hold. Nothing happened. The
//     [ConditionError] has what the key holds.
//   - [ErrBusy]: somebody else has the lock. The [BusyError] says who.
//   - [ErrUnknownOutcome]: the time ran out before the client knew whether the write was
//     applied. The [UnknownOutcomeError] has a [Ticket]. Pass it to [Client.Resolve] to
//     find out. Some calls have no ticket, see below.
//
// If the context of the call ended, the error also matches context.Canceled or
// context.DeadlineExceeded. Calls that wait on purpose may return only that error:
// [Client.Lock], [Client.Watch] and [Outbox.Consume]. Other calls end after
// [Config].RequestTimeout if their context has no deadline.
//
// # Exactly once
//
// The client opens a session with each group that it writes to, and numbers its writes.
// If an answer is lost, the client sends the write again with the same number. The group
// applies each number once, and answers a repeat with the first answer. So a write
// survives a broken connection, a silent node, and the death of a leader.
//
// The outcome is unknown only if the context, the session or the user's right ends first.
// [Client.Resolve] can find it out later, in any process, while the session lasts:
// [Config].SessionTTL after its last write.
//
// Two kinds of calls have no session, so a lost answer leaves their outcome unknown:
// changes of the cluster, such as [Client.SetConfig], and deletes in a group that has no
// memory left for a session.
//
// An unknown outcome of [Counter.Add] has no ticket, since callers share its writes.
//
// # Retries
//
// The client repeats a call until the context ends, with random pauses that grow:
//
//   - after a refusal that had no effect, at another node;
//   - reads, and writes in a session, also after a broken connection, after an unknown
//     outcome, and after [Config].AttemptTimeout without an answer.
//
// A node that does not answer a greeting within [Config].DialTimeout counts as down. Later
// calls go to other nodes.
//
// # Collections
//
// A key can have a hash, list, set, sorted set or stream instead of a value. [Client.HashAt]
// and the like return the one at a key, with a method for each usual step. [Client.Command]
// does any command of Redis on it.
//
// # Several steps in one
//
// A write can have a condition, such as [IfVersion], which is checked in the same step.
// [Client.Update] and [Client.UpdateMany] read, decide and write, and start again if
// somebody else was faster. [Client.Txn] does several operations in one step, also on
// collections: [CommandOp] and [IfAnswer].
//
// # Locks and events
//
//   - [Client.WithLock] runs a function while it holds a lock. The cluster refuses writes
//     through [Client.Under] once the lock has a newer holder.
//   - [Client.Reserve] holds something for a while. [Client.Campaign] elects a leader.
//   - [Client.Once] and [Client.Begin] give a repeated request one effect.
//   - [Client.Watch] follows the changes of keys. [Client.OutboxAt] has events that are written
//     together with changes.
//
// The packages queue, saga and reconcile build on these.
//
// # Popular keys
//
//   - [Client.Near] keeps values in this process, and hears when they change.
//   - [Client.GetOrLoad] lets one of many callers load a missing value.
//   - [Client.Counter] sends what many callers add as one write.
//
// # Stability
//
// Some functions take or return types of the packages op, placement, collection or caller. They
// are for Ringraft's own tools, and can change in any release.
package client
