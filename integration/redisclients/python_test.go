package redisclients

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// currentPython installs the packages in testdata/libraries/environment.yml, once, and returns their interpreter.
var currentPython = sync.OnceValues(func() (string, error) {
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	prefix := filepath.Join(dir, "python")
	packages := filepath.Join("testdata", "libraries", "environment.yml")
	out, err := exec.Command("micromamba", "create", "--quiet", "--yes", "--prefix", prefix, "--file", packages).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("micromamba create: %w\n%s", err, out)
	}
	return filepath.Join(prefix, "bin", "python"), nil
})

// installPython returns false if micromamba is missing.
func installPython(t *testing.T) bool {
	t.Helper()
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Log("the current Python libraries are left out: they need micromamba")
		return false
	}
	if _, err := currentPython(); err != nil {
		t.Fatal(err)
	}
	return true
}

// python returns the work of a program in testdata/libraries that uses the current libraries.
func python(program string) work {
	return func(until context.Context, address string, j *job) error {
		interpreter, err := currentPython()
		if err != nil {
			return err
		}
		return script(interpreter, program)(until, address, j)
	}
}
