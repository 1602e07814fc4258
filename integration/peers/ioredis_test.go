package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestIoredisHasAPinnedVersion(t *testing.T) {
	t.Parallel()
	pinned, err := os.ReadFile(filepath.Join(npmPackages, "package-lock.json"))
	if !bytes.Contains(pinned, []byte(`"node_modules/ioredis"`)) {
		t.Errorf("%s does not pin ioredis: %v", npmPackages, err)
	}
}
