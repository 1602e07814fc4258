// Package fsmtest is the harness that the tests of all layers share. They drive a whole state machine by entries, as Raft does.
package fsmtest
