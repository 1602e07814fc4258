package keys

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSessionTokenCarriesOver what one command has seen to the next, by its file or
// its text.
func TestSessionTokenCarriesOver(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	file := filepath.Join(t.TempDir(), "token")
	var mu sync.Mutex
	var bounds []uint64
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		mu.Lock()
		defer mu.Unlock()
		if req.Level == op.Session {
			bounds = append(bounds, req.Bound)
		}
		return nil
	})
	s.Put(t, "", "k", "1", "--session-token", file)
	s.Run(t, "get", "k", "--read", "session", "--session-token", file).Check(t, console.ExitDone, "1", "")
	s.Put(t, "", "k", "2", "--session-token", file)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s.Run(t, "get", "k", "--read", "session", "--session-token", strings.TrimSpace(string(text))).Check(t, console.ExitDone, "2", "")
	if len(bounds) != 2 || bounds[0] < 1 || bounds[1] <= bounds[0] {
		t.Errorf("asked for the indexes %v; want one that grows with what was written", bounds)
	}
	if entries, err := os.ReadDir(filepath.Dir(file)); err != nil || len(entries) != 1 {
		t.Errorf("%v left in the folder (%v), want the token alone", entries, err)
	}
}

func TestSessionTokensThatAreNoneAreRefused(t *testing.T) {
	t.Parallel()
	s, foreign := clitest.NewShell(t), clitest.NewShell(t)
	folder := t.TempDir()
	file, other := filepath.Join(folder, "token"), filepath.Join(folder, "other")
	foreign.Put(t, "", "k", "v", "--session-token", other)
	if err := os.WriteFile(file, []byte("my shopping list"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Run(t, "get", "k", "--session-token", file).Check(t, console.ExitUsage, "", "no session token")
	s.Run(t, "get", "k", "--session-token", other).Check(t, console.ExitUsage, "", "cluster")
	s.Run(t, "get", "k", "--session-token", "ringraft-session.x").Check(t, console.ExitUsage, "", "damaged")
	if text, err := os.ReadFile(file); err != nil || string(text) != "my shopping list" {
		t.Errorf("the file holds %q (%v): a file that is no token was overwritten", text, err)
	}
}

func TestReadLevels(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v")
	for _, level := range []string{"local", "bounded=2s", "linearizable"} {
		s.Run(t, "get", "k", "--read", level).Check(t, console.ExitDone, "v", "")
	}
}
