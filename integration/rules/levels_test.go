package rules_test

import (
	"go/ast"
	"go/token"
	"reflect"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op/compat"
)

// orderLevels are the files that may compare a feature level with another number. They raise or validate the level itself.
var orderLevels = []string{"cmd/ringraft/internal/admin/doctor.go", "cmd/ringraft/internal/admin/upgrade.go", "placement/change.go", "placement/check.go", "shard/internal/admin/nodes.go"}

// TestOnlyCompatComparesFeatureLevels: all other code of the product asks for a named fact.
func TestOnlyCompatComparesFeatureLevels(t *testing.T) {
	parallelInRoot(t)
	constants := levelConstants(t)
	found := map[string]bool{}
	for _, s := range sources(t) {
		if s.isTest() || s.isIntegration() {
			continue
		}
		isConstant := func(e ast.Expr) bool { return constants[nameInOp(s, e)] != "" }
		ast.Inspect(s.file, func(n ast.Node) bool {
			operands := ordered(n)
			switch {
			case slices.ContainsFunc(append(compared(n), operands...), isConstant):
				t.Errorf("%s compares with a feature level: ask compat.At for the fact of that name", s.name)
			case slices.ContainsFunc(operands, isLevelField):
				found[s.name] = true
				if !slices.Contains(orderLevels, s.name) {
					t.Errorf("%s compares a feature level with a number: use compat.At, or compat.Allows for a row of a table", s.name)
				}
			}
			return true
		})
	}
	for _, name := range orderLevels {
		if !found[name] {
			t.Errorf("%s compares no feature levels: take it from the list", name)
		}
	}
}

func TestLevelConstantsMatchTheirFacts(t *testing.T) {
	parallelInRoot(t)
	for name, level := range levelConstants(t) {
		fact, found := reflect.TypeFor[compat.Facts]().FieldByName(name)
		if got := fact.Tag.Get("since"); found && got != level {
			t.Errorf("compat.Facts.%s has the level %q, want %s as op.%s", name, got, level, name)
		}
	}
}

// levelConstants returns the number of each named level in op.
func levelConstants(t *testing.T) map[string]string {
	t.Helper()
	levels := map[string]string{}
	for _, s := range sources(t) {
		if s.name != "internal/op/features.go" {
			continue
		}
		for n := range ast.Preorder(s.file) {
			constant, _ := n.(*ast.ValueSpec)
			if constant == nil || len(constant.Values) != 1 || constant.Names[0].Name == "FirstFeatures" {
				continue
			}
			if number, ok := constant.Values[0].(*ast.BasicLit); ok {
				levels[constant.Names[0].Name] = number.Value
			}
		}
	}
	if len(levels) == 0 {
		t.Fatal("internal/op/features.go has no levels: this test looks in the wrong place")
	}
	return levels
}

// ordered returns the operands of <, <=, > or >=.
func ordered(n ast.Node) []ast.Expr {
	if e, ok := n.(*ast.BinaryExpr); ok && slices.Contains([]token.Token{token.LSS, token.LEQ, token.GTR, token.GEQ}, e.Op) {
		return []ast.Expr{e.X, e.Y}
	}
	return nil
}

// nameInOp returns the name in package op that e refers to, or "".
func nameInOp(s source, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		if s.folder() == "internal/op" {
			return e.Name
		}
	case *ast.SelectorExpr:
		if pkg, ok := e.X.(*ast.Ident); ok && pkg.Name == "op" {
			return e.Sel.Name
		}
	}
	return ""
}

func isLevelField(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	return ok && (field.Sel.Name == "FeatureLevel" || field.Sel.Name == "Features")
}
