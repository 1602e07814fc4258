// Release builds the program of an earlier commit, for tests of upgrades. Run it in the main module:
//
//	go run ./internal/testkit/release COMMIT FILE
//
// It is a command so that tests in other modules can use it. The old sources overlay the current ones, so Go compiles only the
// packages that differ, and caches them.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: release COMMIT FILE")
	}
	if err := build(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func build(commit, program string) error {
	dir, err := os.MkdirTemp("", "ringraft-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay := filepath.Join(dir, "overlay.json")
	if err := writeOverlay(overlay, commit); err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-overlay="+overlay, "-o", program, "github.com/ringraft/ringraft/cmd/ringraft")
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// writeOverlay writes the file that makes the go command see the sources as they were at commit.
func writeOverlay(path, commit string) error {
	root, err := git("rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	changed, err := git("diff", "--name-only", "--no-renames", commit)
	if err != nil {
		return err
	}
	added, err := git("ls-files", "--others", "--exclude-standard", "--full-name", ":/")
	if err != nil {
		return err
	}
	replace := map[string]string{} // "" hides a file
	for i, name := range append(strings.Fields(changed), strings.Fields(added)...) {
		old := ""
		if content, err := git("show", commit+":"+name); err == nil {
			old = fmt.Sprintf("%s.%d", path, i)
			if err := os.WriteFile(old, []byte(content), 0o600); err != nil {
				return err
			}
		}
		replace[filepath.Join(strings.TrimSpace(root), name)] = old
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, list, 0o600)
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}
