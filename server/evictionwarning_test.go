package server

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/shard/storage"
)

func TestEvictionWithoutATTLIsReportedUntilAPolicyIsChosen(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	const levelOf150 = 60
	n, err := open(Config{Groups: 1, Redis: anyPort, Admin: anyPort, MaxMemory: 4 << 20, Logger: slog.New(slog.NewTextHandler(log, nil))}, parts{level: levelOf150})
	if err != nil {
		t.Fatal(err)
	}
	n.start()
	defer n.Close()
	metrics := func() string {
		_, text := fetch(t, "http://"+n.Admin()+"/metrics")
		return text
	}
	await := func(read func() string, want string) {
		t.Helper()
		soon(t, n, func() error {
			if text := read(); !strings.Contains(text, want) {
				return fmt.Errorf("want %s in:\n%s", want, text)
			}
			return nil
		})
	}
	for i := range 5 {
		soon(t, n, func() error {
			return replies(t, n.Redis(), fmt.Sprint("EVAL return(redis.call(ARGV[1],KEYS[1],ARGV[1]:rep(330000))and(7)) 1 file", i, " set"), ":7")
		})
	}
	await(metrics, `ringraft_replica_evicted_without_ttl_total{group="1"} 1`)
	await(metrics, "\nringraft_maxmemory_policy_chosen 0")
	await(func() string {
		text, _ := os.ReadFile(log.Name()) // an empty text fails the test
		return string(text)
	}, "group=1 keys=1 policy=volatile-allstrings-lru")
	if err := replies(t, n.Redis(), "CONFIG SET maxmemory-policy volatile-allstrings-lru", "+OK +OK"); err != nil {
		t.Fatal(err)
	}
	await(metrics, "\nringraft_maxmemory_policy_chosen 1")
}

func TestTheFlagChoosesTheDefaultPolicy(t *testing.T) {
	t.Parallel()
	const policy = "volatile-allstrings-lru"
	for _, starts := range [][]string{{policy}, {"", policy}} {
		memory, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, flag := range starts {
			n := startOn(t, memory, Config{MaxMemoryPolicy: flag})
			if err := n.Ready(t.Context()); err != nil {
				t.Error(err)
			}
			if chosen := n.shard.Map().Settings.PolicyChosen(); chosen != (flag != "") {
				t.Errorf("starts with %q: chosen is %v after %q", starts, chosen, flag)
			}
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}
