// Package archive tests backups, restores and the continuous archive in fake time.
//
// Begin with save_test.go for backups, restore_test.go for restores, and archive_test.go for restore points. Each restored state must be
// one instant of the whole cluster.
//
// The tests use integration/testkit/simcluster. None runs the program, so an edit of the command line leaves their cached result valid.
package archive
