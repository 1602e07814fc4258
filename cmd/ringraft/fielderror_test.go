package main

import (
	"strings"
	"testing"
)

func TestErrorsNameFlagsNotFields(t *testing.T) {
	t.Parallel()
	const node = "server --id n1 --data DIR --native 127.0.0.1:0 --peer 127.0.0.1:0"
	for args, want := range map[string]string{
		node:                                  "ringraft: --init is needed for a new cluster, or --join",
		node + " --log wal":                   "ringraft: --init is needed",
		node + " --init n2=127.0.0.1:0":       "ringraft: --init does not name this node",
		node + " --init n1=":                  "ringraft: --init member n1 has no peer address",
		node + " --replicas 2":                "ringraft: --replicas is 2",
		node + " --join ,":                    "ringraft: --join : it must be HOST:PORT",
		node + " --advertise-resp host:1":     "ringraft: --advertise-resp host:1: the node does not listen for Redis clients: leave it out, or add --resp",
		node + " --client-memory 1MiB":        "ringraft: --client-memory 1048576: it must be at least 64MiB",
		"recover --id n1 --data DIR":          "ringraft: --data is of no cluster yet",
		"get key --endpoints nowhere":         `ringraft: --endpoints "nowhere" is not host:port`,
		"get key --endpoints n1:0 --zone a/b": `ringraft: --zone is "a/b"`,
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			line := strings.Fields(strings.ReplaceAll(args, "DIR", t.TempDir()))
			invocation{}.run(t, line...).check(t, exitUsage, "", want)
		})
	}
}
