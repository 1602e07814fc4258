package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// leaderKilled measures the failover of another system. Its load knows which node leads, and kills that one.
func leaderKilled() []measure {
	return []measure{{"SIGKILL", []string{gap}, func(ctx context.Context, c *cluster) ([]reading, error) {
		var pids []string
		for _, node := range c.nodes {
			pids = append(pids, strconv.Itoa(node.Pid()))
		}
		r, err := c.load(ctx, time.Minute, 2*time.Second, "--kill", strings.Join(pids, ","))
		return []reading{{unit: gap, value: r.MaxGroupGap}}, err
	}}}
}

// sentinelConfig takes a server for dead after a second of silence, as etcd does. The default of Redis is 30 s.
// If the Sentinels elect nobody, they try again after twice the timeout.
const sentinelConfig = `bind %s
port %s
sentinel monitor bench %s 2
sentinel down-after-milliseconds bench 1000
sentinel failover-timeout bench 5000
`

// startSentinels starts what startReplicated does, and three Sentinels. The load asks the first one, and so kills the first node: the primary.
func startSentinels(ctx context.Context, l *lab) (*cluster, error) {
	c, err := startReplicated(ctx, l)
	if err != nil {
		return nil, err
	}
	addresses, err := freeAddresses(3)
	if err != nil {
		return nil, err
	}
	primary := strings.Replace(c.primary(), ":", " ", 1)
	c.loader, c.loadArgs = loadTool, []string{"--system", "sentinel", "--endpoints", addresses[0]}
	for _, address := range addresses {
		host, port, _ := strings.Cut(address, ":")
		path := filepath.Join(l.root, "sentinel-"+port)
		if err := os.WriteFile(path, fmt.Appendf(nil, sentinelConfig, host, port, primary), 0o600); err != nil {
			return nil, err
		}
		if err := c.start(filepath.Base(path), l.system, path, "--sentinel"); err != nil {
			return nil, err
		}
	}
	return c, nil
}
