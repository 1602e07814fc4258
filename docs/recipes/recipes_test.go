// Package recipes has the code of the pages in docs/native/recipes, with tests in which the usual code fails.
package recipes

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/server"
)

// kitchen is a cluster, and people who do something at the same time.
type kitchen struct {
	t     *testing.T
	nodes *proxy.Cluster
	c     *client.Client
}

func newKitchen(t *testing.T) kitchen {
	t.Parallel()
	nodes := proxy.Start(t, server.LocalConfig{Groups: 4})
	c, err := client.New(t.Context(), client.Config{Endpoints: nodes.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return kitchen{t, nodes, c}
}

// together calls do for n people. Each calls think between looking and acting, and all of them think until
// everybody has looked.
func together(n int, do func(i int, think func())) {
	var looked, done sync.WaitGroup
	looked.Add(n)
	for i := range n {
		done.Go(func() {
			once := sync.OnceFunc(looked.Done)
			defer once()
			do(i, func() { once(); looked.Wait() })
		})
	}
	done.Wait()
}

// workUntilDead gives work a client of its own. Once die is called, nothing of that worker reaches the cluster any more. Then its leases end.
func (k kitchen) workUntilDead(work func(c *client.Client, die func()) error) {
	k.t.Helper()
	c, err := client.New(k.t.Context(), client.Config{Endpoints: k.nodes.Endpoints()})
	k.must(err)
	dead := false
	err = work(c, func() { dead = true; c.Close() })
	if c.Close(); err != nil && !dead {
		k.t.Fatal(err)
	}
	k.nodes.Advance(time.Hour)
}

// must fails the test if there is an error.
func (k kitchen) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

func (k kitchen) set(key, value string) {
	k.t.Helper()
	_, err := k.c.Set(k.t.Context(), key, []byte(value))
	k.must(err)
}

func (k kitchen) want(key, value string) {
	k.t.Helper()
	v, err := k.c.Get(k.t.Context(), key)
	if err != nil && !errors.Is(err, client.ErrNotFound) || string(v.Bytes) != value {
		k.t.Errorf("%s is %q, %v; want %q", key, v.Bytes, err, value)
	}
}

// TestThePagesHaveTheCodeThatIsTested: each block of Go in a page is in the file of the same name.
func TestThePagesHaveTheCodeThatIsTested(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../native/recipes/*.md")
	if err != nil || len(pages) < 9 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for i, block := range strings.Split(string(text), "```go\n")[1:] {
			block, _, _ = strings.Cut(block, "```")
			code, err := os.ReadFile(strings.TrimSuffix(filepath.Base(page), ".md") + "_test.go")
			if err != nil || !strings.Contains(string(code), block) {
				t.Errorf("%s: block %d is not in the tested code: %v", page, i+1, err)
			}
		}
	}
}
