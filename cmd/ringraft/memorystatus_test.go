package main

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

func TestStatusShowsMemoryAndEvictions(t *testing.T) {
	t.Parallel()
	const full = "2.0 MiB of 2.0 MiB used, 0 B available "
	const evicting = "\nnote: keys without a TTL are being evicted, 7 so far: if you need them, raise "
	for want, c := range map[string]struct {
		settings placement.Settings
		used     int64
		evicted  uint64
	}{
		"512.0 KiB of 2.0 MiB used, 1.5 MiB available (max-bytes auto)": {placement.Settings{Automatic: true}, 1 << 19, 0},
		"were evicted, 7 since the nodes started":                       {placement.Settings{Automatic: true}, 1 << 19, 7},
		full + "(max-bytes auto)" + evicting + "--memory, or add nodes": {placement.Settings{Automatic: true}, 2 << 20, 7},
		evicting + "maxmemory, or add nodes":                            {placement.Settings{Automatic: true, MaxMemory: 1 << 20}, 1 << 20, 7},
		full + "(fixed by max-bytes)" + evicting + "max-bytes":          {placement.Settings{MaxBytes: 2 << 20}, 2 << 20, 7},
	} {
		m, err := placement.New("c", []placement.Node{{ID: "n1", Room: 4 << 20}, {ID: "n2"}, {ID: "n3"}}, 1, 3, c.settings)
		if err != nil {
			t.Fatal(err)
		}
		replicas := []op.ReplicaStatus{{Group: 1, Applied: 9, Bytes: c.used, EvictedPersistent: c.evicted}}
		var out strings.Builder
		err = writeStatus(&out, newStatusDocument(m.WithLimits(), []op.NodeStatus{{Node: "n1", Replicas: replicas}, {Node: "n2", Replicas: replicas}}))
		if err != nil || !strings.Contains(out.String(), want+"\n\n") {
			t.Errorf("%s%v\nwant %s", &out, err, want)
		}
	}
}

func TestServerKnowsItsMemory(t *testing.T) {
	t.Parallel()
	const member = "--id n1 --data d --native :1 --peer :2"
	for args, known := range map[string]bool{"": true, "--memory 0": false, "--maxmemory 1gb": false, member: false, member + " --memory auto": true} {
		if cfg, err := parseServer(t, nil, strings.Fields(args)...); err != nil || cfg.ProcessMemory > 0 != known {
			t.Errorf("%q: %d bytes, %v", args, cfg.ProcessMemory, err)
		}
	}
}
