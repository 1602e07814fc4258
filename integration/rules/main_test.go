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
