package rules_test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"testing"
)

// xxhashMethods are the methods of operations that assume op.XXHash, as all functions in internal/op/xxhash.go do.
var xxhashMethods = []string{"Slot", "KeyAt", "Awaits"}

// Code that assumes xxhash passes most tests, and loses keys in a cluster with Redis's slots.
func TestProductUsesTheHashOfItsCluster(t *testing.T) {
	parallelInRoot(t)
	names := productFilesWithOperations(t)
	fset := token.NewFileSet()
	conf := types.Config{Importer: importer.ForCompiler(fset, "gc", exportData(t, maps.Keys(names)))}
	conf.Error = func(error) {} // files for different systems declare the same names
	for folder := range names {
		var files []*ast.File
		for _, name := range names[folder] {
			file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
		pkg, _ := conf.Check(module+folder, fset, files, info)
		for _, file := range files {
			checkHashUses(t, fset, file, info)
		}
		for _, name := range pkg.Scope().Names() {
			methods := types.NewMethodSet(types.NewPointer(pkg.Scope().Lookup(name).Type()))
			isView := methods.Lookup(pkg, "Lookup") != nil && methods.Lookup(pkg, "Now") != nil
			if isView && methods.Lookup(pkg, "SlotHash") == nil {
				t.Errorf("%s.%s needs the method SlotHash, see op.View", folder, name)
			}
		}
	}
}

// productFilesWithOperations returns the files of op, and of the product's packages that import it, by folder.
func productFilesWithOperations(t *testing.T) map[string][]string {
	names := map[string][]string{}
	importsOp := map[string]bool{"internal/op": true}
	for _, s := range sources(t) {
		if s.isTest() || s.isIntegration() || s.folder() == clitest {
			continue
		}
		names[s.folder()] = append(names[s.folder()], s.name)
		if slices.Contains(s.imports(), module+"internal/op") {
			importsOp[s.folder()] = true
		}
	}
	maps.DeleteFunc(names, func(folder string, _ []string) bool { return !importsOp[folder] })
	return names
}

func checkHashUses(t *testing.T, fset *token.FileSet, file *ast.File, info *types.Info) {
	name := fset.Position(file.Pos()).Filename
	if name == "internal/op/xxhash.go" || name == "internal/op/slot.go" {
		return
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return path.Dir(name) != "internal/op" || !slices.Contains(xxhashMethods, n.Name.Name)
		case *ast.CompositeLit:
			if n.Type != nil && types.ExprString(n.Type) == "raftfsm.Config" && !slices.ContainsFunc(n.Elts, setsHash) {
				t.Errorf("%s: a state machine needs the Hash of its cluster", fset.Position(n.Pos()))
			}
		case *ast.Ident:
			if f, ok := info.Uses[n].(*types.Func); ok && assumesXXHash(fset, f) {
				t.Errorf("%s: %s assumes xxhash; use a method of the cluster's op.Hash", fset.Position(n.Pos()), n.Name)
			}
		}
		return true
	})
}

func setsHash(field ast.Expr) bool {
	pair, ok := field.(*ast.KeyValueExpr)
	return ok && types.ExprString(pair.Key) == "Hash"
}

func assumesXXHash(fset *token.FileSet, f *types.Func) bool {
	if f.FullName() == module+"transport/caller.ScanRange" {
		return true
	}
	if f.Pkg() == nil || f.Pkg().Path() != module+"internal/op" {
		return false
	}
	if path.Base(fset.Position(f.Pos()).Filename) == "xxhash.go" {
		return true
	}
	if !slices.Contains(xxhashMethods, f.Name()) {
		return false
	}
	receiver := f.Signature().Recv().Type().String()
	return receiver != module+"internal/op.Hash" && receiver != module+"internal/op.Scan" // the slots of a scan are in its cursor
}
