package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	benchmarkTool = "redis-benchmark"
	// redisTwin is in Debian's redis-tools, which starts no service. It acts as redis-server if it is called by that name.
	redisTwin  = "redis-check-rdb"
	valkeyTwin = "valkey-check-rdb"

	installWait = 10 * time.Minute
)

// findRedis finds the programs of Redis and Valkey that the scenarios need. A scenario is skipped if its program is missing.
func (l *lab) findRedis(ctx context.Context, chosen []scenario) {
	benchmarked := []string{rowCommands, rowReads, rowProduction, rowGrowth}
	if slices.ContainsFunc(chosen, func(s scenario) bool { return s.system == redis || slices.Contains(benchmarked, s.row) }) {
		l.findServer(ctx, redis, redisTwin)
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(l.tools[redis].program), benchmarkTool)); err == nil {
			l.tools[benchmarkTool] = command{program: path}
		}
	}
	if slices.ContainsFunc(chosen, func(s scenario) bool { return s.system == valkey }) {
		l.findServer(ctx, valkey, valkeyTwin)
	}
}

// findServer tries conda-forge, which usually has the newest release, then the PATH, and then Debian.
func (l *lab) findServer(ctx context.Context, system, twin string) {
	ctx, cancel := context.WithTimeout(ctx, installWait)
	defer cancel()
	server, prefix := system+"-server", filepath.Join(l.bin(), system)
	for _, source := range []struct {
		program string
		install [][]string
	}{
		{filepath.Join(prefix, "bin", server), [][]string{{"micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", server}}},
		{server, nil},
		{twin, [][]string{{"apt-get", "update", "-q"}, {"apt-get", "install", "-q", "-y", "--no-install-recommends", system + "-tools"}}},
	} {
		path, err := findOrInstall(ctx, source.program, source.install)
		if err == nil {
			l.tools[system] = command{program: path, title: server}
			return
		}
		fmt.Fprintf(os.Stderr, "looking for %s: %v\n", server, err)
	}
}

func findOrInstall(ctx context.Context, program string, install [][]string) (path string, err error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	for _, words := range install {
		fmt.Fprintln(os.Stderr, strings.Join(words, " "))
		if err := runProgram(ctx, "installing it", words[0], words[1:]...); err != nil {
			return "", err
		}
	}
	return exec.LookPath(program)
}
