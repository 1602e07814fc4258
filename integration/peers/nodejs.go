package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
)

// npmPackages is the directory with the versions that the tests of Redis clients use, seen from this module.
const npmPackages = "../redisclients/testdata/libraries/npm"

// nodeJS returns the command for a load in JavaScript. The script's arguments are the port of the leader, arg, and the seconds to run.
func (c *cluster) nodeJS(ctx context.Context, script []byte, arg string) (*exec.Cmd, error) {
	dir, err := c.lab.installPackages(ctx)
	if err != nil {
		return nil, err
	}
	_, port, err := net.SplitHostPort(c.primary())
	if err != nil {
		return nil, err
	}
	const name = "load.js"
	cmd := exec.CommandContext(ctx, "node", name, port, arg, fmt.Sprint(c.lab.duration.Seconds()))
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	return cmd, os.WriteFile(filepath.Join(dir, name), script, 0o600)
}

// installPackages installs npmPackages once, and returns their directory.
func (l *lab) installPackages(ctx context.Context) (dir string, err error) {
	dir = filepath.Join(l.root, "npm")
	if _, err := os.Stat(filepath.Join(dir, "node_modules")); err == nil {
		return dir, nil
	}
	for _, program := range []string{"node", "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			return "", skipped{program + " is not installed"}
		}
	}
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(l.module, npmPackages))); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts")
	cmd.Dir = dir
	_, err = outputOf("npm ci", cmd)
	return dir, err
}
