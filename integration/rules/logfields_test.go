package rules_test

import (
	"go/ast"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var inQuotes = regexp.MustCompile("`([^`]+)`")

// monitoring has the table of the fields that log lines may have.
const monitoring = "docs/reference/monitoring.md"

// logCalls are the methods that log, with the number of arguments before the first field.
var logCalls = map[string]int{"Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "With": 0, "Log": 3, "log": 3}

// TestLogFieldsAreListed keeps one name for one thing, so that logs can be searched. Look in the table for a name before you
// add one.
func TestLogFieldsAreListed(t *testing.T) {
	parallelInRoot(t)
	doc, err := os.ReadFile(monitoring)
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(doc), "\n| field | meaning |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	listed := map[string]bool{} // by field: whether a line has it
	for line := range strings.Lines(table) {
		for _, m := range inQuotes.FindAllStringSubmatch(strings.Split(line, "|")[1], -1) {
			listed[m[1]] = false
		}
	}
	for _, s := range sources(t) {
		if s.isTest() || strings.HasPrefix(s.folder(), "integration") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			for _, field := range logFields(n) {
				if _, known := listed[field]; !known {
					t.Errorf("%s logs the field %q, which is not in the table of %s: use a name from there, or add it", s.name, field, monitoring)
				}
				listed[field] = true
			}
			return true
		})
	}
	for field, used := range listed {
		if !used {
			t.Errorf("%s lists the field %q, which no line has", monitoring, field)
		}
	}
}

// logFields returns the names of the fields if n is a call that logs.
func logFields(n ast.Node) (fields []string) {
	call, _ := n.(*ast.CallExpr)
	if call == nil {
		return nil
	}
	method, _ := call.Fun.(*ast.SelectorExpr)
	if method == nil {
		return nil
	}
	if pkg, _ := method.X.(*ast.Ident); pkg != nil && pkg.Name == "http" {
		return nil // http.Error answers a request
	}
	first, logs := logCalls[method.Sel.Name]
	if !logs || len(call.Args) <= first {
		return nil
	}
	for pair := range slices.Chunk(call.Args[first:], 2) {
		if name, _ := pair[0].(*ast.BasicLit); name != nil && name.Kind == token.STRING && len(pair) == 2 {
			text, _ := strconv.Unquote(name.Value)
			fields = append(fields, text)
		}
	}
	return fields
}
