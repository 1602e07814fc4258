package rules_test

import (
	"go/ast"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

// maxWords is how long the glossary may be: a newcomer learns all of it before changing anything.
const maxWords = 35

func TestGlossaryIsShort(t *testing.T) {
	parallelInRoot(t)
	const architecture = "docs/internals/architecture.md"
	doc, err := os.ReadFile(architecture)
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(doc), "\n| word | meaning |\n|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	if words := strings.Count(table, "\n") + 1; !found || words > maxWords {
		t.Errorf("the glossary in %s has %d words, and %d is the limit: use words that people know", architecture, words, maxWords)
	}
}

// judgeKinds are the files that may branch on the kind of an error: they choose a status code, an exit code or a word for it.
var judgeKinds = []string{"server/resp/internal/wire/errors.go", "server/internal/httpapi/problem.go", "server/internal/httpapi/watch.go", "cmd/ringraft/internal/console/errors.go"}

// TestErrorsAreJudgedByTheirOutcome: all others ask an error what it is, with errors.Is, and whom to ask next. So a new kind of error
// needs one line in op.
func TestErrorsAreJudgedByTheirOutcome(t *testing.T) {
	parallelInRoot(t)
	judged := 0
	for _, s := range sources(t) {
		if s.isTest() || s.folder() == "internal/op" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			for _, e := range compared(n) {
				kind, _ := e.(*ast.SelectorExpr)
				if kind == nil || !strings.HasPrefix(kind.Sel.Name, "Kind") {
					continue
				}
				if pkg, _ := kind.X.(*ast.Ident); pkg == nil || pkg.Name != "op" {
					continue
				}
				if judged++; !slices.Contains(judgeKinds, s.name) {
					t.Errorf("%s branches on op.%s: use errors.Is with the outcome or the reason, or Error.Next", s.name, kind.Sel.Name)
				}
			}
			return true
		})
	}
	if judged == 0 {
		t.Error("no file branches on kinds of errors: this test looks for the wrong thing")
	}
}

// compared returns what n compares with something else.
func compared(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.CaseClause:
		return n.List
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return []ast.Expr{n.X, n.Y}
		}
	}
	return nil
}

// meetOperations are the files outside op that may switch over operations: one calls what answers each operation of the cluster,
// one follows a reservation through the steps of its transaction, one names keyspace events, and one prints.
var meetOperations = []string{"shard/internal/admin/server.go", "shard/internal/writes/reservations.go", "server/resp/internal/command/events.go", "cmd/ringraft/internal/keys/resolve.go"}

// TestTheTableSaysAllAboutAnOperation: others ask it, with op.Has. So a new operation needs one line in op.
func TestTheTableSaysAllAboutAnOperation(t *testing.T) {
	parallelInRoot(t)
	found := map[string]bool{}
	for _, s := range sources(t) {
		if s.isTest() || isOperations(s.folder()) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			over, _ := n.(*ast.TypeSwitchStmt)
			if over == nil {
				return true
			}
			for _, c := range over.Body.List {
				for _, e := range c.(*ast.CaseClause).List {
					kind, _ := e.(*ast.SelectorExpr)
					if kind == nil {
						continue
					}
					if pkg, _ := kind.X.(*ast.Ident); pkg == nil || pkg.Name != "op" && !isOperations("internal/op/"+pkg.Name) {
						continue
					}
					if found[s.name] = true; !slices.Contains(meetOperations, s.name) {
						t.Errorf("%s tells op.%s apart from others: give it a trait in internal/op/table.go, or a method", s.name, kind.Sel.Name)
					}
				}
			}
			return true
		})
	}
	if len(found) < len(meetOperations) {
		t.Errorf("only %d files switch over operations: take the others from the list", len(found))
	}
}

// TestNoPartHoldsTheWholeNode: a part of shard names what it needs. Otherwise nobody can change one part without knowing all.
func TestNoPartHoldsTheWholeNode(t *testing.T) {
	parallelInRoot(t)
	for _, s := range sources(t) {
		if s.isTest() || s.folder() != "shard" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			fields, _ := n.(*ast.StructType)
			if fields == nil {
				return true
			}
			for _, f := range fields.Fields.List {
				pointer, _ := f.Type.(*ast.StarExpr)
				if pointer == nil {
					continue
				}
				if of, _ := pointer.X.(*ast.Ident); of != nil && of.Name == "Node" {
					t.Errorf("%s: a struct has a field of type *Node: give it only the functions that it calls", s.name)
				}
			}
			return true
		})
	}
}

func isOperations(folder string) bool {
	subject, _ := strings.CutPrefix(folder, "internal/op/")
	return folder == "internal/op" || slices.Contains(innerLayers["internal/op/"], subject)
}
