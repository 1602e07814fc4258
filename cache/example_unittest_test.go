package cache_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// testRename is a unit test of your own, where it is named TestRename. Its cluster runs in the test's process, and needs no disk.
func testRename(t testing.TB) {
	cluster := server.NewLocal(t, server.LocalConfig{})
	c, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	names, err := cache.New[string](t.Context(), c, cache.Config{Prefix: "name:"})
	if err != nil {
		t.Fatal(err)
	}
	defer names.Close()

	for _, row := range []string{"alice", "bob"} {
		if err := names.Delete(t.Context(), "42"); err != nil {
			t.Fatal(err)
		}
		got, err := names.Get(t.Context(), "42", func(context.Context) (string, error) { return row, nil })
		if got != row {
			t.Fatalf("got %q, %v; want %q", got, err, row)
		}
	}
}

// server.NewLocal gives a unit test a real cluster, within milliseconds.
func Example_unitTest() {
	testing.Benchmark(func(b *testing.B) { // an example has no *testing.T, so it borrows a *testing.B for one run
		defer b.SkipNow()
		testRename(b)
		fmt.Println("failed:", b.Failed())
	})
	// Output: failed: false
}
