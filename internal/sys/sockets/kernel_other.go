//go:build !linux

package sockets

func usageOf(uintptr) usage         { return usage{} }
func setUnsentLimit(uintptr, int64) {}
func setWindow(uintptr, int64)      {}
func setTuning(uintptr, bool)       {}
