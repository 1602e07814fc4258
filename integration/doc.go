// Package integration has the tests of whole clusters, in one folder for each subject. docs/internals/testing.md lists them, and
// integration/testkit has their harnesses.
package integration
