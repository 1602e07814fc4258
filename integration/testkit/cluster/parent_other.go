//go:build !linux

package cluster

import "os/exec"

// dieWithParent does nothing here. A [Node] still ends with its standard input.
func dieWithParent(*exec.Cmd) {}
