package rules_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// optionFlags only vary a test that runs without them, or make it rewrite its expected results.
var optionFlags = []string{
	"update", "record", "release",
	"attack", "before", "compression-values", "every", "failovers", "fault-time", "features", "figures", "grow-from", "items", "program", "programs", "recovery", "rounds",
	"seed", "shared-mib", "siege-memory", "waiting", "witness-rounds",
}

// TestEachTestHasATarget looks for tests that wait for a flag which nothing passes.
func TestEachTestHasATarget(t *testing.T) {
	parallelInRoot(t)
	scripts := readText(t, "Makefile") + readText(t, ".ci/run") + readText(t, ".ci/soak")
	commands := strings.Split(strings.ReplaceAll(scripts, "\\\n", " "), "\n")
	checked := 0
	for _, s := range slices.Concat(sources(t), testsOfOtherModules(t)) {
		if !s.isTest() {
			continue
		}
		for _, name := range declaredFlags(s.file) {
			if slices.Contains(optionFlags, name) {
				continue
			}
			checked++
			passed := slices.ContainsFunc(commands, func(command string) bool { return passesFlag(command, s.folder(), name) })
			if !passed {
				t.Errorf("%s has the flag -%s, which neither the Makefile nor .ci/run passes to it: add a target, or list it in optionFlags", s.name, name)
			}
		}
	}
	if checked == 0 {
		t.Error("no test has a flag: this test looks for the wrong thing")
	}
}

func TestMakeHelpListsEachTarget(t *testing.T) {
	parallelInRoot(t)
	steps := []string{"test-packages", "test-processes", "race-simulations", "race-packages", "race-processes", "fuzz-build", "bench-build"}
	help, err := exec.Command("make", "help").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range regexp.MustCompile(`(?m)^([a-z-]+):`).FindAllStringSubmatch(readText(t, "Makefile"), -1) {
		listed := strings.Contains(string(help), "make "+target[1]+" ")
		if listed == slices.Contains(steps, target[1]) {
			t.Errorf("make help lists %s: %v. It should list all targets but the steps of others", target[1], listed)
		}
	}
}

func testsOfOtherModules(t *testing.T) []source {
	t.Helper()
	names, err := filepath.Glob("*/*/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var tests []source
	for _, name := range names {
		if !isModule(filepath.Dir(name)) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		tests = append(tests, source{filepath.ToSlash(name), file})
	}
	return tests
}

// declaredFlags returns the names in calls such as flag.Bool("long", false, "usage").
func declaredFlags(file *ast.File) []string {
	var names []string
	ast.Inspect(file, func(n ast.Node) bool {
		call, _ := n.(*ast.CallExpr)
		if call == nil || len(call.Args) != 3 {
			return true
		}
		function, _ := call.Fun.(*ast.SelectorExpr)
		literal, _ := call.Args[0].(*ast.BasicLit)
		if function == nil || literal == nil {
			return true
		}
		pkg, _ := function.X.(*ast.Ident)
		name, err := strconv.Unquote(literal.Value)
		if pkg != nil && pkg.Name == "flag" && err == nil {
			names = append(names, name)
		}
		return true
	})
	return names
}

// passesFlag reports whether a line of shell names a package's folder and a flag. All tests of whole clusters have the flags of the
// harness, so those need no folder.
func passesFlag(command, folder, name string) bool {
	words := strings.FieldsFunc(command, func(r rune) bool { return strings.ContainsRune(" \t,;=", r) })
	namesFolder := slices.Contains(words, folder) || slices.Contains(words, "./"+folder)
	return (namesFolder || slices.Contains(harness, folder)) && slices.Contains(words, "-"+name)
}
