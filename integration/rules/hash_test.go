package rules_test

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

// Without its hash, a state machine passes most tests, and loses keys in a cluster with Redis's slots.
func TestStateMachinesGetTheHashOfTheirCluster(t *testing.T) {
	parallelInRoot(t)
	for _, s := range sources(t) {
		if s.isTest() || s.isIntegration() {
			continue
		}
		for n := range ast.Preorder(s.file) {
			config, ok := n.(*ast.CompositeLit)
			if ok && config.Type != nil && types.ExprString(config.Type) == "raftfsm.Config" && !slices.ContainsFunc(config.Elts, setsHash) {
				t.Errorf("%s: a state machine needs the Hash of its cluster", s.name)
			}
		}
	}
}

func setsHash(field ast.Expr) bool {
	pair, ok := field.(*ast.KeyValueExpr)
	return ok && types.ExprString(pair.Key) == "Hash"
}
