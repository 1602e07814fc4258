package cache_test

import (
	"context"
	"fmt"
	"maps"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

// titleOf returns the loader of a folder's title, which begins with the title of its parent.
func titleOf(c *cache.Cache[string], folder string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		parent := path.Dir(folder)
		if parent == "." {
			return folder, nil
		}
		title, err := c.Get(ctx, parent, titleOf(c, parent))
		return title + " > " + path.Base(folder), err
	}
}

// wantTitles loads the folders as one batch. Its loader first calls begin.
func wantTitles(t *testing.T, c *cache.Cache[string], begin func(), folders ...string) {
	got, err := c.GetMany(t.Context(), folders, func(ctx context.Context, missing []string) (map[string]string, error) {
		begin()
		titles := map[string]string{}
		for _, folder := range missing {
			title, err := titleOf(c, folder)(ctx)
			if err != nil {
				return nil, err
			}
			titles[folder] = title
		}
		return titles, nil
	})
	want := map[string]string{}
	for _, folder := range folders {
		want[folder] = strings.ReplaceAll(folder, "/", " > ")
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestABatchLoaderCanReadAKeyOfItsOwnBatch(t *testing.T) {
	_, p := start(t, 2)
	c := newCache[string](t, p, cache.Config{})
	wantTitles(t, c, func() {}, "a/b/c", "a")
	wantGet(t, c, "a/b/c", nil, "a > b > c")
	wantGet(t, c, "a/b", nil, "a > b")
	wantGet(t, c, "a", nil, "a")
}

func TestTwoBatchLoadersCanReadEachOthersKeys(t *testing.T) {
	cluster, _ := start(t, 2)
	var claimed, done sync.WaitGroup
	claimed.Add(2)
	awaitOther := func() {
		claimed.Done()
		claimed.Wait()
	}
	for _, folders := range [][]string{{"a", "b/x"}, {"b", "a/x"}} {
		c := newCache[string](t, newProcess(t, cluster, client.Config{}), cache.Config{})
		done.Go(func() { wantTitles(t, c, awaitOther, folders...) })
	}
	done.Wait()
}

func TestLoadersOfSingleKeysShareTheLoadOfAParent(t *testing.T) {
	const children = 20
	_, p := start(t, 2)
	c := newCache[string](t, p, cache.Config{})
	var parentLoads atomic.Int64
	loadParent := func(context.Context) (string, error) {
		parentLoads.Add(1)
		waitUntil(t, func() bool { return c.Stats().Misses == 2*children })
		return "parent", nil
	}
	loadChild := func(ctx context.Context) (string, error) { return c.Get(ctx, "parent", loadParent) }
	var done sync.WaitGroup
	for i := range children {
		done.Go(func() { wantGet(t, c, fmt.Sprint("child", i), loadChild, "parent") })
	}
	done.Wait()
	if got := parentLoads.Load(); got != 1 {
		t.Errorf("the parent was loaded %d times, want once", got)
	}
}

func TestKeysThatNeedEachOtherAreAnError(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{LoadTimeout: patience})
	var loadA, loadB func(context.Context) (string, error)
	loadA = func(ctx context.Context) (string, error) { return c.Get(ctx, "b", loadB) }
	loadB = func(ctx context.Context) (string, error) { return c.Get(ctx, "a", loadA) }
	_, err := c.Get(t.Context(), "a", loadA)
	if err == nil || !strings.Contains(err.Error(), "need each other") {
		t.Errorf("got %v, want an error that names the cycle", err)
	}
	wantGet(t, c, "a", returns("later"), "later")
}

func TestABatchLoaderCanPassItsOnlyKeyToGet(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{})
	got, err := c.GetMany(t.Context(), []string{"k"}, func(ctx context.Context, _ []string) (map[string]string, error) {
		value, err := c.Get(ctx, "k", returns("v"))
		return map[string]string{"k": value}, err
	})
	if got["k"] != "v" {
		t.Errorf("got %v, %v", got, err)
	}
}

// Ann needs her team, which another caller is loading. The team needs its boss, who is in Ann's batch.
func TestLoadersOfTwoCachesCanReadEachOther(t *testing.T) {
	_, p := start(t, 2)
	users := newCache[string](t, p, cache.Config{Prefix: "user:", LoadTimeout: patience})
	teams := newCache[string](t, p, cache.Config{Prefix: "team:", LoadTimeout: patience})
	var began, done sync.WaitGroup
	began.Add(2)
	teamBegan := sync.OnceFunc(began.Done)
	loadTeam := func(ctx context.Context) (string, error) {
		teamBegan()
		began.Wait()
		return users.Get(ctx, "boss", returns("bob"))
	}
	done.Go(func() { wantGet(t, teams, "red", loadTeam, "bob") })
	got, err := users.GetMany(t.Context(), []string{"ann", "boss"}, func(ctx context.Context, _ []string) (map[string]string, error) {
		began.Done()
		began.Wait()
		team, err := teams.Get(ctx, "red", loadTeam)
		return map[string]string{"ann": "works for " + team, "boss": "bob"}, err
	})
	done.Wait()
	if got["ann"] != "works for bob" {
		t.Errorf("got %v, %v", got, err)
	}
}
