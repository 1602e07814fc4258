package rules_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// These tests keep reused memory within the reach of the build tag poison. See docs/internals/testing.md#reused-memory.

// pools names each sync.Pool by its package and field, and says how an object is overwritten: a function must have this text in front of
// its Put. An empty text is for objects to which nothing else can point.
var pools = map[string]string{
	"internal/net/loadgen.inboxes":          "", // empty channels
	"client.spare":                          "x.size = 0",
	"internal/data/compressed.decoders":     "", // they keep neither input nor output
	"shard/internal/compress.buffers":       "b.reset()",
	"transport/readbatch.batches":           "reuse.Empty(",
	"transport/readbatch.responders":        "reuse.Empty(",
	"internal/net/stream.pool":              "reuse.Poison(",
	"raftfsm.views":                         "v.Close()",
	"shard/internal/reads.bursts":           "b.reset()",
	"shard/internal/reads.values":           "reuse.Empty(",
	"transport.calls":                       "*cl = call{",
	"transport/caller.spare":                "reuse.Empty(",
	"transport/caller.spareReads":           "*r = firstRead{}",
	"server/resp/internal/exec.tables":      "*e = entry{}",
	"server/resp/internal/exec.workspaces":  "workspace.Release()",
	"server/resp/internal/pipeline.batches": "b.reset()",
	"server/resp/internal/pipeline.lookups": "reuse.Empty(",
	"server/resp/script.idle":               "box.run(",
}

// productSources leaves out tests, and package reuse itself.
func productSources(t *testing.T) []source {
	return slices.DeleteFunc(slices.Clone(sources(t)), func(s source) bool {
		return s.isTest() || strings.HasPrefix(s.name, "integration/") || s.folder() == "internal/sys/reuse"
	})
}

func TestEveryPoolIsListed(t *testing.T) {
	parallelInRoot(t)
	for _, s := range productSources(t) {
		isListed := func(field string) bool {
			_, listed := pools[s.folder()+"."+field]
			return listed
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Field:
				return len(n.Names) != 1 || !isListed(n.Names[0].Name)
			case *ast.KeyValueExpr:
				return !isListed(types.ExprString(n.Key))
			case *ast.SelectorExpr:
				if types.ExprString(n) == "sync.Pool" {
					t.Errorf("%s has a new sync.Pool: make it a field, overwrite its objects with package reuse, and list it in pools", s.name)
				}
			}
			return true
		})
	}
}

func TestPoolsOverwriteWhatTheyTakeBack(t *testing.T) {
	parallelInRoot(t)
	used := map[string]bool{}
	for _, s := range productSources(t) {
		for pool, overwriting := range pools {
			field, here := strings.CutPrefix(pool, s.folder()+".")
			if !here {
				continue
			}
			for function := range strings.SplitSeq(readText(t, s.name), "\nfunc ") {
				before, _, puts := strings.Cut(function, "."+field+".Put(")
				used[pool] = used[pool] || puts
				if puts && !strings.Contains(before, overwriting) {
					t.Errorf("%s returns an object to the pool %s without %s", s.name, field, overwriting)
				}
			}
		}
	}
	for pool := range pools {
		if !used[pool] {
			t.Errorf("nothing is returned to %s: take it from the list", pool)
		}
	}
}

func TestSlicesAreEmptiedByPackageReuse(t *testing.T) {
	parallelInRoot(t)
	const excuse = "// not overwritten: "
	excused := 0
	for _, s := range productSources(t) {
		for _, declaration := range s.file.Decls {
			for _, emptied := range emptiedSlices(declaration) {
				line, _, _ := strings.Cut(readText(t, s.name)[emptied.Pos()-s.file.FileStart:], "\n")
				if strings.Contains(line, excuse) {
					excused++
					continue
				}
				t.Errorf("%s has %s: call reuse.Empty, or end the line with %q and the reason", s.name, types.ExprString(emptied), excuse)
			}
		}
	}
	if excused == 0 {
		t.Error("no slice is emptied: this test looks for the wrong thing")
	}
}

// emptiedSlices returns each x[:0] in a declaration, unless x is an array that it declares itself.
func emptiedSlices(declaration ast.Decl) (emptied []*ast.SliceExpr) {
	arrays := map[string]bool{}
	for n := range ast.Preorder(declaration) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			array, _ := n.Type.(*ast.ArrayType)
			for _, name := range n.Names {
				arrays[name.Name] = array != nil && array.Len != nil
			}
		case *ast.SliceExpr:
			end, _ := n.High.(*ast.BasicLit)
			empties := end != nil && end.Kind == token.INT && end.Value == "0" && !n.Slice3
			if empties && !arrays[types.ExprString(n.X)] {
				emptied = append(emptied, n)
			}
		}
	}
	return emptied
}
