// Package rules_test holds the checks of the whole tree: who may import whom,
// and what the packages that run inside Apply may not do.
package rules_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/ringraft/ringraft/"

// importsFile lists the packages, and what each may import.
const importsFile = "integration/rules/testdata/imports.txt"

// floors has the top-level folders, from the highest down. A package imports only those of its own folder and of lower floors.
var floors = [][]string{
	{"cmd"},
	{"integration", "docs"},
	{"server"},
	{"saga", "reconcile"},
	{"queue", "cache"},
	{"client", "shard"},
	{"transport", "raftfsm"},
	{"placement", "lru"},
	{"internal"},
	{"rule"},
}

// families are the folders in internal.
var families = []string{"auth", "data", "memory", "net", "op", "redis", "sys", "text"}

// harness are the packages that the tests of whole clusters share. The rules treat their files as tests.
var harness = []string{"raftfsm/internal/fsmtest", "integration/testkit/suite", "integration/testkit/simcluster", "integration/testkit/livecluster", "integration/testkit/workload", "integration/testkit/redisload", "integration/testkit/redisconn"}

type source struct {
	name string // path from the module's root
	file *ast.File
}

func (s source) folder() string { return path.Dir(s.name) }

func (s source) isTest() bool {
	return strings.HasSuffix(s.name, "_test.go") || slices.Contains(harness, s.folder())
}

func (s source) isIntegration() bool { return strings.HasPrefix(s.name, "integration/") }

func (s source) imports() []string {
	var paths []string
	for _, spec := range s.file.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			panic(err) // the parser accepted it
		}
		paths = append(paths, p)
	}
	return paths
}

// sources returns all Go files of the module.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 50 {
		t.Fatalf("only %d Go files found: this test looks in the wrong place", len(all))
	}
	return all
}

// parsed is what all tests share: to parse the files takes seconds.
var parsed = sync.OnceValues(func() (all []source, err error) {
	err = filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || isModule(name)) {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err == nil {
			all = append(all, source{filepath.ToSlash(name), file})
		}
		return err
	})
	return all, err
})

// isModule reports whether the folder is a module of its own. It imports ours
// through its go.work.
func isModule(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, "go.mod"))
	return err == nil
}

// readLayers returns the packages of this module that each folder may import.
func readLayers(t *testing.T) map[string][]string {
	t.Helper()
	text, err := os.ReadFile(importsFile)
	if err != nil {
		t.Fatal(err)
	}
	layers := map[string][]string{}
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		folder, imports, ok := strings.Cut(line, ":")
		if !ok {
			t.Fatalf("%s:%d: got %q, want a package, a colon and its imports", importsFile, i+1, line)
		}
		if _, repeated := layers[folder]; repeated {
			t.Fatalf("%s:%d: %s is listed twice", importsFile, i+1, folder)
		}
		layers[folder] = strings.Fields(imports)
	}
	return layers
}

func TestNoImportRunsUpward(t *testing.T) {
	parallelInRoot(t)
	floorOf := func(top string) int {
		return slices.IndexFunc(floors, func(floor []string) bool { return slices.Contains(floor, top) })
	}
	for _, s := range sources(t) {
		if s.folder() == "." || s.isTest() {
			continue
		}
		top, rest, _ := strings.Cut(s.name, "/")
		family, _, _ := strings.Cut(rest, "/")
		if floorOf(top) < 0 || top == "internal" && !slices.Contains(families, family) {
			t.Errorf("%s is on no floor, or in no family: see docs/internals/architecture.md", s.name)
		}
		for _, p := range s.imports() {
			ours, isOurs := strings.CutPrefix(p, module)
			imported, _, _ := strings.Cut(ours, "/")
			if isOurs && imported != top && floorOf(imported) <= floorOf(top) {
				t.Errorf("%s imports %s, which is not on a lower floor", s.name, ours)
			}
		}
	}
}

// innerLayers are those within a folder, from the highest down.
var innerLayers = map[string][]string{
	"raftfsm/internal/": {"snapshot", "state", "view", "limits", "records"},
	"internal/op/":      {"opcodec", "clusterop", "groupop", "txnop", "outboxop", "lockop"},
}

func TestNoLayerImportsAHigherOne(t *testing.T) {
	parallelInRoot(t)
	for _, s := range sources(t) {
		for parent, names := range innerLayers {
			own := slices.Index(names, strings.TrimPrefix(s.folder(), parent))
			for _, p := range s.imports() {
				imported := slices.Index(names, strings.TrimPrefix(p, module+parent))
				if !s.isTest() && imported >= 0 && imported < own {
					t.Errorf("%s imports %s, which is above it", s.name, p)
				}
			}
		}
	}
}

func TestPackagesImportOnlyWhatIsBelowThem(t *testing.T) {
	parallelInRoot(t)
	layers := readLayers(t)
	for _, s := range sources(t) {
		if s.isIntegration() || s.folder() == "." {
			continue
		}
		allowed, listed := layers[s.folder()]
		if !listed {
			t.Errorf("%s: package %s is missing in %s", s.name, s.folder(), importsFile)
			continue
		}
		for _, p := range s.imports() {
			ours, ok := strings.CutPrefix(p, module)
			if !ok || ours == s.folder() || slices.Contains(allowed, ours) {
				continue
			}
			if s.isTest() && testMayImport(s.folder(), ours) {
				continue
			}
			t.Errorf("%s: %s does not let %s import %s", s.name, importsFile, s.folder(), ours)
		}
	}
}

// testMayImport lets a package be tested over the network it runs on, and what clients use with a
// cluster. The command line is the top layer, so its tests may use any package. All tests may use the test kit.
func testMayImport(folder, imported string) bool {
	if strings.HasPrefix(folder, "cmd/ringraft") || strings.HasPrefix(imported, "integration/") {
		return true
	}
	if strings.HasPrefix(folder, "raftfsm") && (imported == "raftfsm" || imported == "raftfsm/internal/fsmtest") {
		return true
	}
	switch imported {
	case "transport/peer":
		return folder == "shard" || folder == "shard/internal/consensus"
	case "internal/op", "raftfsm":
		return folder == "shard/internal/consensus"
	case "placement":
		return strings.HasPrefix(folder, "transport/") || strings.HasPrefix(folder, "server/")
	case "transport/certs":
		return folder == "internal/net/stream"
	case "server":
		return slices.Contains([]string{"client", "cache", "queue", "reconcile", "saga"}, folder)
	case "client":
		return folder == "server"
	case "internal/auth/access":
		return folder == "cache"
	}
	return false
}

// knowRaft are the folders that may import hashicorp/raft: the first one runs it, the others share
// types with it. The simulations in integration forge its messages, and the model of touches its entries.
var knowRaft = []string{"shard/internal/consensus", "shard/storage", "shard/storage/internal/sharedlog", "shard/storage/internal/wal", "shard/storage/internal/checksum", "transport/peer", "raftfsm", "raftfsm/internal/snapshot", "integration/released", "server/transfer/archive"}

func TestOnlyConsensusKnowsRaft(t *testing.T) {
	parallelInRoot(t)
	for _, s := range sources(t) {
		forges := (strings.HasPrefix(s.folder(), "integration/sim/") || s.folder() == "shard/internal/touches" || strings.HasPrefix(s.folder(), "raftfsm/")) && s.isTest()
		if slices.Contains(s.imports(), "github.com/hashicorp/raft") && !slices.Contains(knowRaft, s.folder()) && !forges {
			t.Errorf("%s imports hashicorp/raft; shard/internal/consensus has what a node needs of it", s.name)
		}
	}
}
