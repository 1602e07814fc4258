// Package oracle finds the Redis server that tests compare replies with.
//
// Replies differ between versions of Redis, so only the version that Ringraft reports can serve.
package oracle

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

const (
	version = "7.4"
	// variable is the environment variable with the path of the server.
	variable = "RINGRAFT_ORACLE"
)

// Path returns the path of redis-server 7.4: $RINGRAFT_ORACLE, or else the one in the PATH. It skips the test if there is none, and
// fails it if the variable names another program.
func Path(t testing.TB) string {
	t.Helper()
	if path := os.Getenv(variable); path != "" {
		if !isOracle(path) {
			t.Fatalf("$%s is %s, which is not redis-server %s", variable, path, version)
		}
		return path
	}
	path, err := exec.LookPath("redis-server")
	if err != nil || !isOracle(path) {
		t.Skipf("needs redis-server %s in the PATH or in $%s", version, variable)
	}
	return path
}

func isOracle(path string) bool {
	banner, err := exec.Command(path, "--version").Output()
	return err == nil && bytes.HasPrefix(banner, []byte("Redis server v="+version+"."))
}
