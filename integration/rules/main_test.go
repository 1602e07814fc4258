package rules_test

import (
	"log"
	"os"
	"testing"
)

// TestMain runs the tests in the module's root, from which they name all files.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// parallelInRoot begins a test. Go's cache of results notices a change of directory only while tests run. Without this one, it would
// watch the wrong files, and report an old result after an edit.
func parallelInRoot(t *testing.T) {
	t.Helper()
	if err := os.Chdir("."); err != nil {
		t.Fatal(err)
	}
	t.Parallel()
}
