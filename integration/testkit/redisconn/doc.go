// Package redisconn is a Redis client for tests that check the exact bytes of replies.
//
// [Dial] returns a [Conn], and [Conn.Must] runs a command on it (conn.go). A [Step] sends commands in one of several forms: alone, in
// MULTI, or in a script. [CompareReplies] compares its replies with those of Redis (step.go).
//
// # Invariants
//
//   - A Conn never reconnects, and never repeats a command.
//   - An error reply is a reply like any other, and no Go error.
package redisconn
