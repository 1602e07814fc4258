//go:build !poison

package reuse

// Poisoning reports whether the build has the tag poison.
const Poisoning = false
