package rules_test

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// notStates have a method Lookup, but no operation runs on them.
var notStates = []string{"server/resp/internal/exec.Tx"}

// TestStatesDeclareTheirAbilities: without that declaration, the compiler does not notice a missing method.
func TestStatesDeclareTheirAbilities(t *testing.T) {
	parallelInRoot(t)
	declared := map[string]bool{}
	var states []string
	for _, s := range sources(t) {
		if s.isTest() || s.isIntegration() {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if name := stateIn(s, n); name != "" {
				states = append(states, s.folder()+"."+name)
			}
			if v, ok := n.(*ast.ValueSpec); ok && declaresAbilities(v) {
				declared[s.folder()+"."+firstName(v.Values[0])] = true
			}
		}
	}
	if !slices.Contains(states, "raftfsm.state") {
		t.Fatalf("found only the states %v: this test looks for the wrong thing", states)
	}
	for _, name := range states {
		if !declared[name] && !slices.Contains(notStates, name) {
			t.Errorf("%s needs a line var _ ability.Reader[…] = …, see internal/op/compat/ability", name)
		}
	}
}

// stateIn returns the name of a type if n is its method Lookup of records, or if n lets it embed a state.
func stateIn(s source, n ast.Node) string {
	switch n := n.(type) {
	case *ast.FuncDecl:
		results := n.Type.Results
		if n.Recv != nil && n.Name.Name == "Lookup" && results != nil && nameInOp(s, results.List[0].Type) == "Record" {
			return firstName(n.Recv.List[0].Type)
		}
	case *ast.TypeSpec:
		embedsState := func(f *ast.Field) bool {
			return f.Names == nil && slices.Contains([]string{"View", "State", "Records", "RecordsInParts"}, nameInOp(s, f.Type))
		}
		if fields, ok := n.Type.(*ast.StructType); ok && slices.ContainsFunc(fields.Fields.List, embedsState) {
			return n.Name.Name
		}
	}
	return ""
}

func declaresAbilities(v *ast.ValueSpec) bool {
	if v.Names[0].Name != "_" || v.Type == nil || v.Values == nil {
		return false
	}
	name := types.ExprString(v.Type)
	return strings.HasPrefix(name, "ability.Reader[") || strings.HasSuffix(name, "Abilities")
}

func firstName(e ast.Expr) string {
	for n := range ast.Preorder(e) {
		if id, ok := n.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}
