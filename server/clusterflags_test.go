package server

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/shard/storage"
)

// startWithFlags starts a node on a store, and returns once it has applied its flags.
func startWithFlags(t *testing.T, on store, password string, maxMemory int64) *Node {
	t.Helper()
	return startOn(t, on, Config{RequirePass: password, MaxMemory: maxMemory})
}

func startOn(t *testing.T, on store, cfg Config) *Node {
	t.Helper()
	cfg.Init = []Member{{ID: "n1", Peer: anyPort}}
	cfg.Groups = 1
	cfg.Redis = anyPort
	n, err := open(cfg, parts{store: on})
	if err != nil {
		t.Fatal(err)
	}
	n.running.Go(n.run)
	if err := n.applyFlags(false); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestFlagAppliesOnlyIfItHasChanged(t *testing.T) {
	t.Parallel()
	memory, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	const ask = "\nCONFIG GET maxmemory"
	for _, start := range []struct {
		name        string
		forget      bool // as after an update from 1.1.0
		password    string
		maxMemory   int64
		lines, want string
	}{
		{"new", false, "one", 4e6, "AUTH one\nCONFIG SET maxmemory 9000000\nACL SETUSER default resetpass >chosen-by-hand", "+OK +OK +OK"},
		{"the same flags", false, "one", 4e6, "AUTH chosen-by-hand" + ask, "+OK *2 $9 maxmemory $7 9000000"},
		{"no last start", true, "one", 4e6, "AUTH chosen-by-hand" + ask, "+OK *2 $9 maxmemory $7 9000000"},
		{"another password", false, "two", 4e6, "AUTH two" + ask, "+OK *2 $9 maxmemory $7 9000000"},
		{"another size", false, "two", 5e6, "AUTH two" + ask + "\nCONFIG SET maxmemory 8000000", "+OK *2 $9 maxmemory $7 5000000 +OK"},
		{"the new flags again", false, "two", 5e6, "AUTH two" + ask, "+OK *2 $9 maxmemory $7 8000000"},
		{"a setting of the node", false, "two", 5e6, "AUTH two\nCONFIG SET timeout 300", "+OK +OK"},
		{"that setting again", false, "two", 5e6, "AUTH two\nCONFIG GET timeout", "timeout $3 300"},
	} {
		if start.forget {
			_ = memory.SaveSettings(nil) // never fails
		}
		n := startWithFlags(t, memory, start.password, start.maxMemory)
		if err := replies(t, n.Redis(), start.lines, start.want); err != nil {
			t.Errorf("%s: %v", start.name, err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDamagedSettingsAreNamed(t *testing.T) {
	t.Parallel()
	memory, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = memory.SaveSettings([]byte(`{"flags":`)) // never fails
	var log strings.Builder
	settings := loadSettings(memory, slog.New(slog.NewTextHandler(&log, nil)))
	if settings.last().Flags != nil || !strings.Contains(log.String(), "settings.json") {
		t.Errorf("got %+v and the log %q, want no flags and the name of the file", settings.last().Flags, &log)
	}
}

func TestPolicyIsInTheFirstMapAndAppliesIfItHasChanged(t *testing.T) {
	t.Parallel()
	memory, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	const lines = "CONFIG GET maxmemory-policy\nCONFIG SET maxmemory-policy volatile-ttl"
	for _, start := range []struct{ flag, want string }{
		{"noeviction", "noeviction"}, // applyFlags(false) changes nothing at a first start
		{"NoEviction", "volatile-ttl"},
		{"allkeys-lfu", "allkeys-lfu"},
	} {
		n := startOn(t, memory, Config{MaxMemoryPolicy: start.flag})
		if err := replies(t, n.Redis(), lines, start.want); err != nil {
			t.Errorf("%s: %v", start.flag, err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
