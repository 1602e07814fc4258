// Package changefeed follows the change feed of one group. Each replica keeps its recent changes in memory (raftfsm/internal/feed), and
// [op.Follow] reads a page of them behind a cursor.
//
// [Follow] is the loop around that read:
//
//	cursor → Config.Read → check for a gap → Config.Handle → next cursor
//
// It owns the cursor, the retries and the reaction to a gap. Its user chooses the keys and the read level, and pauses between pages.
// The package knows no connection, and starts no goroutine.
//
// # Gaps
//
// A feed has a gap if the replica no longer has the events behind the cursor. Each user has a [GapPolicy]:
//
//	user                             place                                     policy        the user then
//	watches                          client/watch.go                           StopAtGap     fails with ErrGone
//	near caches, CLIENT TRACKING     transport/caller/changes.go               StopAtGap     drops its copies, and begins again
//	blocked clients, one key         server/resp/internal/waiting           RestartAtGap  wakes the clients
//	blocked clients, a whole group   server/resp/internal/waiting           RestartAtGap  wakes the clients
//	logged messages                  server/resp/internal/pubsub            SkipGap       disconnects the subscribers
//	keyspace events, cluster port    server/resp/internal/keyevents         SkipGap       disconnects the subscribers
//
// HTTP watches and the keyspace events of the plain port use the watch of package client. Code that reads a few pages, and waits for
// none, needs only [PageOf].
//
// # Splits
//
// After a split, a new group reports the changes of the moved slots, from the log index behind placement.Group.Since. The cursor of a
// single slot stays valid there. A user of whole groups calls Follow for the new one. It decides when, because only some users need the
// parent's events first.
//
// # Invariants
//
//   - All callbacks run on the goroutine that has called Follow.
//   - The cursor moves only after Handle has succeeded. So pages come in order, and a failure loses no event.
//   - No gap is silent: it ends Follow, or Handle gets a page with Gap.
//   - Each retry after a failure waits for Config.Pause.
//   - A page that arrives after the end of the context is dropped, because another follower may have taken over.
//
// See docs/decisions/0045-feed.md.
package changefeed
