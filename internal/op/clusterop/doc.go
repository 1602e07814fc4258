// Package clusterop has the operations that a node answers itself: on the cluster map, users and backups, and the status documents.
//
// # Invariants
//
//   - None of them is in a group's log, so none has Apply or Read.
//   - A node ignores the fields of a status document that it does not know. The tags of the fields are fixed.
package clusterop
