package saga_test

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/server"
)

func TestMain(m *testing.M) {
	if endpoints := os.Getenv(workerEnv); endpoints != "" {
		os.Exit(workInProcess(endpoints, os.Getenv(partnerEnv)))
	}
	goleak.VerifyTestMain(m)
}

// startCluster returns a cluster, and a client of it.
func startCluster(t *testing.T) (*proxy.Cluster, *client.Client) {
	t.Helper()
	nodes := proxy.Start(t, server.LocalConfig{Groups: 4})
	return nodes, connect(t, nodes)
}

func connect(t *testing.T, nodes *proxy.Cluster) *client.Client {
	t.Helper()
	c, err := client.New(t.Context(), client.Config{Endpoints: nodes.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
