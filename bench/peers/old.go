package main

import (
	"context"
	"path/filepath"
)

// old is Ringraft as another checkout has it. Only its nodes run: both versions get their load from the new program.
const old = "old"

// withOld puts the old version in front of each scenario of Ringraft, so that they are measured in turn.
func withOld(list []scenario) (both []scenario) {
	for _, s := range list {
		if before := s; s.system == ringraft {
			before.system = old
			both = append(both, before)
		}
		both = append(both, s)
	}
	return both
}

func (l *lab) buildOld(ctx context.Context) error {
	path := filepath.Join(l.root, old)
	l.tools[old] = command{program: path}
	return runProgram(ctx, "building the checkout in "+l.old, "go", "build", "-C", l.old, "-trimpath", "-o", path, "./cmd/ringraft")
}
