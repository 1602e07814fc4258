package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
)

// One connection of ioredis, as most programs in JavaScript have it. Needs Node.js and npm.

//go:embed ioredis.js
var ioredisScript []byte

// possiblePerS is 64 commands in the median time of a SET. One connection cannot do more, since its answers come in order.
const possiblePerS = "ops/s possible"

func ioredisLoads() []measure {
	list := []measure{{fewWrites, []string{opsPerS, possiblePerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := c.byIoredis(ctx, fewWrites)
		return []reading{{opsPerS, r.OpsPerS, r.busy}, {possiblePerS, 1000 * 64 / r.Set, r.busy}}, err
	}}}
	for _, name := range []string{oneCounter, pairsOfKeys} {
		list = append(list, measure{name, []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			r, err := c.byIoredis(ctx, name)
			return []reading{{opsPerS, r.OpsPerS, r.busy}}, err
		}})
	}
	return list
}

func ioredisTargets() []target {
	of := func(name, system, unit string) key { return key{rowIoredis, name, system, unit} }
	return []target{
		{"ioredis, " + fewWrites + ", to what is possible", of(fewWrites, ringraft, opsPerS), of(fewWrites, ringraft, possiblePerS), 0.9},
		{"ioredis, " + fewWrites + ", to redis", of(fewWrites, ringraft, opsPerS), of(fewWrites, redis, opsPerS), 0},
		{"ioredis, " + oneCounter + ", to redis", of(oneCounter, ringraft, opsPerS), of(oneCounter, redis, opsPerS), 0.5},
		{"ioredis, " + pairsOfKeys + ", to redis", of(pairsOfKeys, ringraft, opsPerS), of(pairsOfKeys, redis, opsPerS), 0.3},
	}
}

// ioredisResult is what ioredis.js prints.
type ioredisResult struct {
	OpsPerS float64 `json:"ops_per_s"`
	Set     float64 `json:"set_ms"` // median
	busy    *busy
}

func (c *cluster) byIoredis(ctx context.Context, load string) (r ioredisResult, err error) {
	dir, err := c.lab.installIoredis(ctx)
	if err != nil {
		return r, err
	}
	_, port, err := net.SplitHostPort(c.respAddresses()[0])
	if err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.lab.duration+loadSlack)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", "ioredis.js", port, load, fmt.Sprint(c.lab.duration.Seconds()))
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	meanwhile := watchBusy()
	out, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("the load by ioredis: %w", err)
	}
	r.busy = meanwhile()
	return r, json.Unmarshal(out, &r)
}

// npmPackages is the directory with the versions that the tests of Redis clients use, seen from this module.
const npmPackages = "../../integration/redisclients/testdata/libraries/npm"

// installIoredis installs these packages once, and returns their directory.
func (l *lab) installIoredis(ctx context.Context) (dir string, err error) {
	dir = filepath.Join(l.root, "ioredis")
	script := filepath.Join(dir, "ioredis.js")
	if _, err := os.Stat(script); err == nil {
		return dir, nil
	}
	for _, program := range []string{"node", "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			return "", skipped{program + " is not installed"}
		}
	}
	packages := os.DirFS(filepath.Join(l.module, npmPackages))
	if err := os.CopyFS(dir, packages); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts")
	cmd.Dir = dir
	if _, err := outputOf("npm ci", cmd); err != nil {
		return "", err
	}
	return dir, os.WriteFile(script, ioredisScript, 0o600)
}
