// Package functions keeps the libraries of FUNCTION, and finds the function for an FCALL. Package script runs it.
//
// The texts of all libraries are one record of the cluster. Each node keeps them compiled, until the record has another version.
//
// A change, such as FUNCTION LOAD (commands.go), takes this way (store.go):
//
//	read the record → change a copy → wait until all leases have ended → commit, if the version is the same
//
// A call gets its libraries in one of three ways:
//
//  1. A node with a replica of the record checks its version by a fresh read.
//  2. Another node uses a lease, which saves that round trip ([Store.Leased], lease.go).
//  3. At the cluster port, a node relies on its last read for a second ([Store.Recent], masters.go).
//
// # Invariants
//
//   - The names of libraries are unique, and so are those of functions.
//   - No change commits while a node has a lease. So a call at the plain port sees all acknowledged changes.
//   - A call at the cluster port sees all changes that its own node has acknowledged.
//   - A read never replaces the result of a read that began later.
//
// See docs/decisions/0021-scripts.md.
package functions
