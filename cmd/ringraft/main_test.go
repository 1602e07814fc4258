package main

import (
	"os"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == console.CompletionFlag {
		main() // a shell completes
	}
	clitest.Main(m, commands)
}

func TestNodesAndLoadsWithoutARateMayWakeLate(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]bool{
		"":                            false,
		"get key":                     false,
		"server --id n1":              true,
		"bench":                       true,
		"bench --op set --clients 64": true,
		"bench --rate 5000":           false,
		"bench --op get --rate=5000":  false,
		"bench -rate 5000":            false,
		"dev":                         false,
	} {
		if got := mayWakeLate(strings.Fields(args)); got != want {
			t.Errorf("%q: %v, want %v", args, got, want)
		}
	}
}
