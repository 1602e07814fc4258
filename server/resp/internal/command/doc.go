// Package command has the Redis commands on data. Each type has a file with its rows at the top. Strings have further files, by subject.
//
// [Tx.Execute] runs a command, whether it comes alone, in MULTI or from a script. A command sees a [Client], never a connection. Commands
// that need one, such as SUBSCRIBE or a BLPOP that waits, have a handler in package resp or handlers.
//
// Invariants:
//
//   - A row ([Spec]) says all about its command. Only a function that serves several commands may look at the name.
//   - A command may run several times before its transaction commits. So it has no effect but on the transaction and its reply.
//
// See docs/decisions/0089-executor.md.
package command
