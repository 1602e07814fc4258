// Package wal converts the logs of builds before 1.0.0, which hashicorp/raft-wal wrote.
//
// [Converter.Copy] converts the log of one replica:
//
//  1. It reads the list of segments from a bolt database (convert.go).
//  2. It decodes each segment, and verifies its checksums (segment.go).
//  3. It stores the entries in the shared log.
//
// Package storage calls it for each replica. It then changes the directory's identity, and deletes the old logs (walconvert.go).
//
// # Invariants
//
//   - The old files are only read. So a conversion can begin again after a crash.
//   - A torn last write is dropped, since it was never acknowledged. A bad batch before it is an error.
//   - The copied entries have no gap.
//
// See docs/decisions/0016-log.md.
package wal
