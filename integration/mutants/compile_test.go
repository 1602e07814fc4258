package main

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

// TestEveryFaultCompiles: a fault's text can still match after the code around it has changed, and leave a variable unused.
func TestEveryFaultCompiles(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	source, err := readTree("../..")
	if err != nil {
		t.Fatal(err)
	}
	imports := compiledPackages(t)
	for _, f := range faults {
		changed, err := source.plant(f)
		if err != nil {
			t.Fatal(err)
		}
		texts := maps.Clone(source.product)
		maps.Copy(texts, changed)
		for path := range changed {
			if err := checkTypes(filepath.Dir(path), texts, imports); err != nil {
				t.Errorf("%s: %v", f.name, err)
			}
		}
	}
}

// compiledPackages imports the packages of the module, and their dependencies, from Go's build cache.
func compiledPackages(t *testing.T) types.Importer {
	listing, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-export", "-f", "{{.ImportPath}} {{.Export}}", "../../...").Output()
	if err != nil {
		t.Fatal(err)
	}
	archives := map[string]string{}
	for line := range strings.Lines(string(listing)) {
		path, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		archives[path] = archive
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(archives[path]) })
}

// checkTypes checks the package in dir. texts has its files, by their paths.
func checkTypes(dir string, texts map[string]string, imports types.Importer) error {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return err
	}
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range pkg.GoFiles {
		path := filepath.Join(dir, name)
		file, err := parser.ParseFile(positions, path, texts[path], parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: imports}
	_, err = config.Check(dir, positions, files, nil)
	return err
}
