package redis

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestRedisClientInPython uses three nodes through redis-py: strings, pipelines,
// transactions, and its mode for clusters.
func TestRedisClientInPython(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	python := os.Getenv("RINGRAFT_PYTHON")
	if python == "" {
		t.Skip("needs redis-py: set RINGRAFT_PYTHON=$(.ci/venv)")
	}
	c := livecluster.Start(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), suite.Timeout)
	defer cancel()
	args := []string{"testdata/redis_clients.py"}
	for _, n := range c.Nodes {
		args = append(args, n.RESP)
	}
	out, err := exec.CommandContext(ctx, python, args...).CombinedOutput()
	if err != nil || strings.TrimSpace(string(out)) != "ok" {
		t.Errorf("%v: %s", err, out)
	}
}
