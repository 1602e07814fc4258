package redisclients

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// packages copies the programs in testdata/libraries/npm to a directory, once, and installs the packages there that they need.
var packages = sync.OnceValues(func() (dir string, err error) {
	if dir, err = scratch(); err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "npm")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "libraries", "npm"))); err != nil {
		return "", err
	}
	modules, err := cachedModules(dir)
	if err != nil {
		return "", err
	}
	return dir, os.Symlink(modules, filepath.Join(dir, "node_modules"))
})

// cachedModules returns a directory node_modules for the lock file of a project.
func cachedModules(project string) (string, error) {
	lock, lockErr := os.ReadFile(filepath.Join(project, "package-lock.json"))
	cache, cacheErr := os.UserCacheDir()
	if err := errors.Join(lockErr, cacheErr); err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "ringraft", fmt.Sprintf("npm-%.6x", sha256.Sum256(lock)))
	modules := filepath.Join(dir, "node_modules")
	if _, err := os.Stat(modules); err == nil {
		return modules, nil
	}
	install := exec.Command("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts")
	install.Dir = fmt.Sprint(dir, "-", os.Getpid())
	defer os.RemoveAll(install.Dir)
	if err := os.CopyFS(install.Dir, os.DirFS(project)); err != nil {
		return "", err
	}
	if out, err := install.CombinedOutput(); err != nil {
		return "", fmt.Errorf("npm ci: %w\n%s", err, out)
	}
	if err := os.Rename(install.Dir, dir); err != nil && !os.IsExist(err) { // another test may have been faster
		return "", err
	}
	return modules, nil
}

func installNodeJS() error {
	if _, err := exec.LookPath("npm"); err != nil {
		return fmt.Errorf("%w: npm", errNotInstalled)
	}
	_, err := packages()
	return err
}

// needPackages returns the directory of packages. Without npm, which comes with Node.js, it skips the test.
func needPackages(t *testing.T) (dir string) {
	t.Helper()
	need(t, installNodeJS)
	dir, _ = packages() // need has checked the error
	return dir
}

func nodeJSPrograms() []program {
	activities := []string{"writes", "batches", "messages", "shard-messages"}
	return []program{{name: "ioredis", install: installNodeJS, work: nodeJS("cluster.js"), clients: []client{
		{name: "ioredis", modes: clusterModes, short: clusterModes, activities: activities, errorFree: plannedChanges},
		{name: "ioredis-defaults", modes: clusterModes, activities: activities, waitsOut: []fault{silent}},
	}}}
}

// npmLibraries installs libraries with npm, and returns them. Without npm, there are none.
func npmLibraries(t *testing.T) []library {
	t.Helper()
	if !isUsable(t, "Node.js", installNodeJS()) {
		return nil
	}
	return []library{
		{name: "BullMQ", work: nodeJS("bullmq.js")},
		{name: "Bull", work: nodeJS("bull.js")},
		{name: "ioredis", work: nodeJS("ioredis.js")},
		{name: "node-redis", work: nodeJS("node-redis.js")},
		{name: "connect-redis", work: nodeJS("connect-redis.js")},
		{name: "Socket.IO", work: nodeJS("socket.io.js")},
		{name: "rate-limiter-flexible", work: nodeJS("rate-limiter-flexible.js")},
	}
}

// nodeJS returns the work of a program in testdata/libraries/npm.
func nodeJS(program string, args ...string) work {
	return func(until context.Context, address string, j *job) error {
		dir, err := packages()
		if err != nil {
			return err
		}
		return script(append([]string{"node", filepath.Join(dir, program)}, args...)...)(until, address, j)
	}
}
