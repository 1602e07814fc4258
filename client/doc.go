// Package client is the Go API of a Ringraft cluster.
//
// Make one [Client] with [New], and share it: any number of goroutines may use it at the
// same time. It learns the cluster map from any node, and sends each call straight to a
// node that can serve it.
//
//	c, err := client.New(ctx, client.Config{Endpoints: []string{"127.0.0.1:7401"}})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	if _, err := c.Set(ctx, "session/42", []byte("alice"), client.WithTTL(time.Hour)); err != nil {
//		return err
//	}
//	v, err := c.Get(ctx, "session/42") // v.Bytes is "alice"
//
// Most applications need only these:
//
//   - One key: [Client.Get], [Client.Set], [Client.Delete], [Client.Expire], [Client.Add].
//   - Many keys: [Client.GetMany], [Client.SetMany], [Client.DeleteMany], [Client.Scan].
//   - Caching: package cache, or for plain bytes [Client.GetOrLoad] and [Client.Near].
//   - Collections: [Client.HashAt], [Client.ListAt], [Client.SetAt], [Client.SortedSetAt], [Client.StreamAt].
//   - Atomic changes: [Client.Update], [Client.Txn].
//   - Coordination: [Client.WithLock], [Client.Once], [Client.Take], [Client.Watch].
//
// # Keys
//
// The hash of a key chooses one of 4,096 slots. Each slot belongs to a group of replicas. If a
// key has a {tag}, only the tag is hashed: "{u7}/name" and "{u7}/cart" are always in one group.
// Groups can be split, so only keys with the same tag are sure to share a group.
//
// A key has 1 byte to 32 KiB. A value has up to 16 MiB, or what the setting max-value-bytes allows. A record is a
// key with its value. When memory is full, a new cluster refuses writes. A cache evicts records that are not [Protected], see
// [Client.SetRule]. It never evicts locks, reservations, or the records of [Client.Begin] and [Client.Once].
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
//   - [ErrRefused]: the request breaks a rule, the user lacks a right, or the stored value does not
//     allow it. Nothing happened. The same call fails again until that changes.
//   - [ErrForbidden] and [ErrConflict]: refusals, because of the user's rights, or of the stored value.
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
// context.DeadlineExceeded. Some calls wait until their context ends, and may return only its error:
// those that wait for a lock, [Client.Watch], [Client.Leaders] and [Outbox.Consume]. If the context has no
// deadline, each request of other calls ends after [Config].RequestTimeout.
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
// changes of the cluster, such as [Client.SetRule], and deletes in a group that has no
// memory left for a session.
//
// An unknown outcome of [Counter.Add] has no ticket, since callers share its writes.
//
// # Retries
//
// The client repeats a call until the context ends, with random pauses that grow:
//
//   - at another node, if the first one did nothing, for example because it does not lead;
//   - reads, and writes in a session, also after a broken connection, after an unknown
//     outcome, and after [Config].AttemptTimeout without an answer.
//
// A node that does not answer a greeting within [Config].DialTimeout counts as down. Later
// calls go to other nodes.
//
// If the client does not reach a leader that the other nodes reach, one of them relays its
// calls. Writes are still applied once. The client keeps trying the direct path in the
// background, and returns to it by itself.
//
// # Collections
//
// A key can have a hash, list, set, sorted set or stream instead of a value. [Client.HashAt] and the like return the
// collection at a key. It has methods for the common commands. [Client.Command] runs any other Redis command.
//
// # Several steps in one
//
// A write can have a condition, such as [IfVersion], which is checked in the same step. [Client.Update] and
// [Client.UpdateMany] read, decide and write, and start again if somebody else was faster. [Client.Txn] applies
// several operations atomically. With [CommandOp] and [IfAnswer], it also works on collections.
//
// # Locks and events
//
//   - [Client.WithLock] runs a function while it holds a lock. Writes through [Client.Under] never
//     overwrite those of a newer holder.
//   - [Client.Reserve] holds something for a while. [Client.Campaign] elects a leader.
//   - [Client.Once] and [Client.Begin] give a repeated request one effect.
//   - [Client.Watch] follows the changes of keys. [Client.OutboxAt] has events that are written
//     together with changes.
//
// The packages cache, queue, saga and reconcile build on these.
//
// # Popular keys
//
//   - [Client.Near] caches values in this process, and drops them when they change.
//   - [Client.GetOrLoad] lets one of many callers load a missing value.
//   - [Client.Counter] combines the additions of many callers into one write.
//
// # Invariants
//
//   - The client repeats a write only where that cannot apply it twice.
//   - A write that may have been applied never fails with ErrUnavailable, but with ErrUnknownOutcome.
//   - Any goroutine may use a client. Clients from [Client.Under] share its connections and sessions.
//
// # Stability
//
// A program that follows the user docs keeps working in later releases. The packages below this one
// are for Ringraft's own tools, and any release may change them.
package client
