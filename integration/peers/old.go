package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

const (
	// old is another version of Ringraft. Only its nodes run: both versions get their load from the new program.
	old           = "old"
	oldStandalone = "old standalone"
)

// modeOf returns the system that an old one is a version of. It returns any other system as it is.
func modeOf(system string) (mode string, isOld bool) {
	switch system {
	case old:
		return ringraft, true
	case oldStandalone:
		return standalone, true
	}
	return system, false
}

// withOld puts the old version in front of each scenario of Ringraft, so that they are measured in turn.
func withOld(list []scenario) (both []scenario) {
	for _, s := range list {
		switch s.system {
		case ringraft:
			both = append(both, scenario{s.row, old, s.start, s.cases})
		case standalone:
			both = append(both, scenario{s.row, oldStandalone, s.start, s.cases})
		}
		both = append(both, s)
	}
	return both
}

// findOld takes the program that -old names, or builds it if that is a checkout.
func (l *lab) findOld(ctx context.Context) error {
	file, err := os.Stat(l.old)
	if err != nil {
		return fmt.Errorf("-old: %w", err)
	}
	if !file.IsDir() {
		path, err := filepath.Abs(l.old)
		l.tools[old] = command{program: path}
		return err
	}
	path := filepath.Join(l.root, old)
	l.tools[old] = command{program: path}
	return runProgram(ctx, "building the checkout in "+l.old, "go", "build", "-C", l.old, "-trimpath", "-o", path, "./cmd/ringraft")
}

// nodeTool names the program of Ringraft's nodes in the present scenario.
func (l *lab) nodeTool() string {
	if l.isOld {
		return old
	}
	return ringraft
}
