// Package snapfile encodes and checks the parts of a snapshot. It sees no state: package raftfsm decides when each record is written, and
// builds a state from what is read. See docs/decisions/0005-snapshots-and-digests.md.
//
// A snapshot begins with a magic (4 bytes), the op.Hash (2) and the format (2). Frames follow, see package frame:
//
//	Header
//	the ownership of slots   from FormatOwned on
//	RulesHead, the rules     in FormatRules
//	a Block for each slot    if it was ever written, by ascending slot
//	each session             by ascending id
//	each transaction         by ascending key
//	Trailer
//	a staged restore         in FormatStaged, or if RulesHead says so
//
// # Invariants
//
//   - The formats of all releases stay readable. The order and sizes of the fields of Header, RulesHead and Trailer are part of them.
//   - A writer uses the lowest format that holds its state, so that older nodes can read it.
//   - Writers and readers both pass every block through a [Tally]. A snapshot is valid only if [Header.Verify] accepts that.
//   - The key and value of a [Block] alias the bytes that were read.
package snapfile
