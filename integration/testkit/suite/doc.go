// Package suite has the flags, the TestMain and the waits that the tests of whole clusters share.
//
// A test package calls [Main] from its TestMain. It then accepts -long, -seed, -soak, -witness and -log (flags.go), so one command can
// pass them to several packages. A test sizes itself with [OrLong] and [Race], and waits with [Eventually] (wait.go).
//
// # Invariants
//
//   - A flag that only one package reads is declared there.
//   - [Main] lifts Go's limit on parallel tests. Packages simcluster and livecluster limit the clusters instead.
package suite
