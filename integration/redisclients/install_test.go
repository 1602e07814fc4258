package redisclients

import (
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

var allLibraries = flag.Bool("all-libraries", false, "fail if a library or its language is missing, instead of leaving it out")

// errNotInstalled means that a language or a package of the system is missing.
var errNotInstalled = errors.New("not installed")

// isUsable checks the result of an installation.
func isUsable(t *testing.T, name string, err error) bool {
	t.Helper()
	if errors.Is(err, errNotInstalled) && !*allLibraries {
		t.Logf("%s is left out: %v", name, err)
	} else if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return err == nil
}

// need skips a test whose libraries are missing.
func need(t *testing.T, install func() error) {
	t.Helper()
	if !isUsable(t, "the test", install()) {
		t.SkipNow()
	}
}

// debian returns a check for packages of Debian, which are separated by spaces. Tests do not install them.
func debian(packages string) func() error {
	return func() error {
		if packages == "" {
			return nil
		}
		if err := exec.Command("dpkg", strings.Fields("-s "+packages)...).Run(); err != nil {
			return fmt.Errorf("%w: Debian's %s", errNotInstalled, packages)
		}
		return nil
	}
}
