package server

import (
	"runtime/debug"
	"testing"
)

func TestVersionNamesTheCommitUnlessItIsTheRelease(t *testing.T) {
	t.Parallel()
	const own = "github.com/ringraft/ringraft"
	commit := []debug.BuildSetting{{Key: "vcs.revision", Value: "3f2a9c1b77d0e4aa"}}
	for name, c := range map[string]struct {
		build debug.BuildInfo
		want  string
	}{
		"the tag":            {debug.BuildInfo{Main: debug.Module{Path: own, Version: release}, Settings: commit}, release},
		"another commit":     {debug.BuildInfo{Main: debug.Module{Path: own, Version: "v0.0.0-20261225130546-3f2a9c1b77d0"}, Settings: commit}, release + "+3f2a9c1b"},
		"go install":         {debug.BuildInfo{Main: debug.Module{Path: own, Version: "v1.0.1-0.20261225130546-3f2a9c1b77d0"}}, release + "+3f2a9c1b"},
		"source without git": {debug.BuildInfo{Main: debug.Module{Path: own, Version: "(devel)"}}, release},
		"a user's program":   {debug.BuildInfo{Main: debug.Module{Path: "example.com/shop"}, Settings: commit}, release},
	} {
		if got := versionOf(&c.build); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
