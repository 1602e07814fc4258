// Package ownership says which slots a group has after splits, resets and restores. See docs/decisions/0048-splits.md.
//
// # Invariants
//
//   - [Slots] is stored in snapshots, field by field, and is in the digest. Its fields and their order are fixed.
//   - It is a value. Each step of a split returns the next one, which package records then sets.
//   - A group that no split has touched has the zero value. The cluster map alone says what it has.
package ownership
