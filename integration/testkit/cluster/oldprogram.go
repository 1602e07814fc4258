package cluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// oldBuild is held while an earlier commit is built. Each compiles most packages, so all of them at once would starve the running tests.
var oldBuild sync.Mutex

// ProgramAt is [Program] for an earlier commit. It skips the test if git does not have the commit.
// Go's cache of test results does not notice if a name such as HEAD^ moves.
func ProgramAt(t testing.TB, commit string) string {
	t.Helper()
	hash, err := inRoot("git", "rev-parse", "--verify", "--quiet", commit+"^{commit}")
	if err != nil {
		t.Skipf("there is no commit %s to build: %v", commit, err)
	}
	hash = strings.TrimSpace(hash)
	return buildOnce(t, hash, func() (string, error) {
		if strings.HasPrefix(hash, commit) {
			return cachedProgram(hash)
		}
		return buildCommit(hash) // a name that moves would fill the cache
	})
}

func buildCommit(hash string) (string, error) {
	oldBuild.Lock()
	defer oldBuild.Unlock()
	files, err := changedSince(hash)
	if err != nil {
		return "", err
	}
	if err := makeAssemblyFolders(files); err != nil {
		return "", err
	}
	return build(files)
}

// makeAssemblyFolders creates the folders of packages that have moved since. Go runs the assembler in a package's folder, even if only
// the overlay has it. The folders stay for other test processes, and git ignores them, because they are empty.
func makeAssemblyFolders(files map[string]string) error {
	dir, err := root()
	if err != nil {
		return err
	}
	for name := range files {
		if filepath.Ext(name) == ".s" {
			err = errors.Join(err, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755))
		}
	}
	return err
}

// cachedProgram keeps the program of a commit in the user's cache directory. Go's own cache does not serve a clone in another folder.
func cachedProgram(hash string) (string, error) {
	cache, err := os.UserCacheDir()
	flags := strings.Replace(os.Getenv("GOFLAGS"), " '-toolexec=env GOGC=400'", "", 1) // of .ci/run; it changes no output
	if err != nil || strings.Contains(flags, "-overlay") {
		return buildCommit(hash)
	}
	settings := sha256.Sum256(fmt.Appendln(nil, runtime.Version(), runtime.GOOS, runtime.GOARCH, reuse.Poisoning, flags))
	cached := filepath.Join(cache, "ringraft", "programs", fmt.Sprintf("%.12s-%x", hash, settings[:4]), "ringraft")
	if _, err := os.Stat(cached); err == nil {
		return cached, nil
	}
	built, err := buildCommit(hash)
	if err != nil {
		return "", err
	}
	_ = install(built, cached) // after an error, the next run builds it again
	return built, nil
}

// install copies a program. Other processes see all of it, or nothing.
func install(from, to string) error {
	program, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	partial := fmt.Sprint(to, ".", os.Getpid())
	defer os.Remove(partial)
	if err := os.WriteFile(partial, program, 0o755); err != nil {
		return err
	}
	return os.Rename(partial, to)
}

// changedSince returns the old contents of the files that differ from a commit. Tests are no part of the program.
func changedSince(commit string) (map[string]string, error) {
	changed, diffErr := inRoot("git", "diff", "--name-only", "--no-renames", commit)
	added, listErr := inRoot("git", "ls-files", "--others", "--exclude-standard")
	files := map[string]string{}
	for _, name := range strings.Fields(changed + added) {
		if !strings.HasSuffix(name, "_test.go") {
			files[name], _ = inRoot("git", "show", commit+":"+name) // "" for a file that the commit lacks
		}
	}
	return files, errors.Join(diffErr, listErr)
}
