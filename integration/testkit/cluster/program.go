package cluster

// Programs are built on demand, once per test process. "go run" links them, because it keeps the result in Go's build cache: other
// test processes only copy it. No flag of ours changes how packages compile, so the build shares that cache with "go install".

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	module      = "github.com/ringraft/ringraft"
	mainPackage = "./cmd/ringraft"
)

var (
	builds  sync.Map // from a key to the func() (string, error) that builds once
	scratch sync.Map // its keys are the directories of the programs
)

// Program returns the path of the program. Flags are for "go build", such as -race. TestMain must call [RemovePrograms].
func Program(t testing.TB, flags ...string) string {
	t.Helper()
	return buildOnce(t, fmt.Sprint(flags), func() (string, error) { return build(nil, flags...) })
}

// ProgramWith is [Program] with other contents for some files. Their names begin at the root of the repository.
func ProgramWith(t testing.TB, files map[string]string) string {
	t.Helper()
	return buildOnce(t, fmt.Sprint(files), func() (string, error) { return build(files) })
}

// RemovePrograms removes all programs that this process has built.
func RemovePrograms() {
	for dir := range scratch.Range {
		os.RemoveAll(dir.(string))
	}
}

func buildOnce(t testing.TB, key string, build func() (string, error)) string {
	t.Helper()
	once, _ := builds.LoadOrStore(key, sync.OnceValues(build))
	path, err := once.(func() (string, error))()
	if err := errors.Join(err, noteSources()); err != nil {
		t.Fatalf("building the program: %v", err)
	}
	return path
}

// build overlays the sources with files. So Go compiles only the packages that differ.
func build(files map[string]string, flags ...string) (string, error) {
	dir, err := os.MkdirTemp("", "ringraft-program-")
	if err != nil {
		return "", err
	}
	scratch.Store(dir, nil)
	args := append([]string{"run", "-buildvcs=false", "-exec=cp"}, flags...)
	if reuse.Poisoning {
		args = append(args, "-tags=poison")
	}
	if len(files) > 0 {
		overlay := filepath.Join(dir, "overlay.json")
		if err := writeOverlay(overlay, files); err != nil {
			return "", err
		}
		args = append(args, "-overlay="+overlay)
	}
	path := filepath.Join(dir, "ringraft")
	if _, err := inRoot("go", append(args, mainPackage, path)...); err != nil {
		return "", err
	}
	return path, errors.Join(os.Chmod(dir, 0o755), os.Chmod(path, 0o755)) // some tests run it as another user
}

// writeOverlay writes the file for go's flag -overlay. An empty content hides a file.
func writeOverlay(path string, files map[string]string) error {
	replace := map[string]string{}
	for name, content := range files {
		replace[name] = ""
		if content == "" {
			continue
		}
		replace[name] = fmt.Sprint(path, ".", len(replace))
		if err := os.WriteFile(replace[name], []byte(content), 0o600); err != nil {
			return err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, list, 0o600)
}

// noteSources makes the cached result of this test process depend on the program. Go records the files of the tested module that a
// running test looks at, and the variables that it reads. It does not see what a child process reads.
var noteSources = sync.OnceValue(func() error {
	_ = os.Getenv("GOFLAGS")
	const each = `{{$.Dir}}/{{println .}}{{end}}`
	const format = `{{if and .Module .Module.Main}}{{range .GoFiles}}` + each + `{{range .SFiles}}` + each + `{{range .EmbedFiles}}` + each + `{{end}}`
	list, err := inRoot("go", "list", "-buildvcs=false", "-deps", "-f", format, mainPackage)
	dir, _ := root() // inRoot has returned its error
	paths := map[string]bool{filepath.Join(dir, "go.mod"): true, filepath.Join(dir, "go.sum"): true}
	for line := range strings.Lines(list) {
		path := strings.TrimSuffix(line, "\n")
		paths[path] = true
		paths[filepath.Dir(path)] = true // a new file changes its directory
	}
	for path := range paths {
		_, _ = os.Stat(path) // Go also records that a file is missing
	}
	return err
})

// root returns the directory of the main module. The separate modules find it through their go.work.
var root = sync.OnceValues(func() (string, error) {
	dir, err := output(exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module))
	return strings.TrimSpace(dir), err
})

func inRoot(program string, args ...string) (out string, err error) {
	cmd := exec.Command(program, args...)
	cmd.Dir, err = root()
	if err != nil {
		return "", err
	}
	return output(cmd)
}

func output(cmd *exec.Cmd) (string, error) {
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &messages)
	}
	return string(out), nil
}
