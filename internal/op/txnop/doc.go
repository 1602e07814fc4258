// Package txnop has the operations that contain others: transactions in one group and over several, series, and fenced writes.
// [ApplyWrite] is where each write of an entry begins.
//
// # Invariants
//
//   - A transaction changes all its records or none. It is rehearsed first, unless it cannot fail.
//   - The operations of a series fail separately.
//   - A part of a transaction has one key, and the trait op.InTxn.
//   - A repeat of Prepare, Decide or Finish changes nothing.
package txnop
