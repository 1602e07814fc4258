// Package compat says what each feature level allows.
//
// Two releases serve one cluster during a rolling upgrade. The cluster map has a feature level, which all of its nodes understand. Code
// asks for a named fact of that level, and compares no numbers:
//
//	if compat.At(m.FeatureLevel).LeanParts {
//
// A table, such as that of the operations or of the settings, has a level in each row. Its reader calls [Allows].
//
// Code that applies an entry must not read the map. It asks its state for the group's [Switches].
//
// # Invariants
//
//   - A fact holds from its level on. A released fact never changes its level.
//   - A level constant of package op and a fact of the same name have the same level.
//   - No replica of a data group runs below [Oldest]. Code that only produces requests need not ask for such a level.
//   - A release adds at most one level. All new facts of that release share it.
//
// See docs/decisions/0035-feature-levels.md.
package compat
