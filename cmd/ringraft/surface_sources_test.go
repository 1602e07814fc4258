package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// surfaceFolders have the routes, and the types that become JSON for users.
var surfaceFolders = []string{
	"cmd/ringraft", "internal/auth/access", "internal/net/loadgen", "internal/net/reqlog", "internal/op/clusterop", "internal/text/document", "placement", "reconcile", "saga",
	"server", "server/internal/admin", "server/internal/httpapi", "server/internal/web",
}

var (
	routePattern    = regexp.MustCompile(`^"((GET|PUT|POST|DELETE|PATCH) /\S*)"$`)
	variablePattern = regexp.MustCompile(`^"(RINGRAFT_[A-Z_]+)=?"$`)
)

// addSources adds what a node does not list by itself.
func (s surface) addSources(t *testing.T) {
	for _, folder := range surfaceFolders {
		names, _ := filepath.Glob(filepath.Join("../..", folder, "*.go")) // the pattern is valid
		if folder == "cmd/ringraft" {                                     // its packages count as one, so that a command can move
			parts, _ := filepath.Glob("internal/*/*.go")
			names = append(names, parts...)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "clitest") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.PreorderStack(file, nil, func(n ast.Node, above []ast.Node) bool {
				switch n := n.(type) {
				case *ast.BasicLit:
					s.addLiteral(folder, n.Value)
				case *ast.StructType:
					s.addStruct(folder+"."+placeOf(above), n)
				case *ast.CallExpr:
					s.addShownMap(folder+"."+placeOf(above), n)
				}
				return true
			})
		}
	}
}

// placeOf returns the names of the functions, types and fields that a node is in.
func placeOf(above []ast.Node) string {
	var names []string
	for _, n := range above {
		switch n := n.(type) {
		case *ast.FuncDecl:
			names = append(names, n.Name.Name)
		case *ast.TypeSpec:
			names = append(names, n.Name.Name)
		case *ast.Field:
			if len(n.Names) > 0 {
				names = append(names, n.Names[0].Name)
			}
		}
	}
	return strings.Join(names, ".")
}

func (s surface) addLiteral(folder, text string) {
	if m := routePattern.FindStringSubmatch(text); m != nil {
		s.add("route %s %s", folder, m[1])
	}
	if m := variablePattern.FindStringSubmatch(text); m != nil {
		s.add("env $%s", m[1])
	}
}

// addStruct adds the fields of a struct that has JSON tags.
func (s surface) addStruct(place string, st *ast.StructType) {
	if !slices.ContainsFunc(st.Fields.List, func(f *ast.Field) bool { return jsonTag(f) != "" }) {
		return
	}
	for _, f := range st.Fields.List {
		switch name, options, _ := strings.Cut(jsonTag(f), ","); {
		case name == "" && len(f.Names) == 0:
			s.add("json %s embeds %s", place, types.ExprString(f.Type))
		case name == "" || name == "-":
		case strings.Contains(options, "omit"):
			s.add("json %s %s optional", place, name)
		default:
			s.add("json %s %s", place, name)
		}
	}
}

func jsonTag(f *ast.Field) string {
	if f.Tag == nil {
		return ""
	}
	tag, _ := strconv.Unquote(f.Tag.Value) // the parser has accepted it
	return reflect.StructTag(tag).Get("json")
}

// addShownMap adds the keys of a map that a command prints.
func (s surface) addShownMap(place string, call *ast.CallExpr) {
	if name := types.ExprString(call.Fun); name != "cmd.Show" && name != "cmd.PrintJSON" {
		return
	}
	doc, ok := call.Args[0].(*ast.CompositeLit)
	for i := 0; ok && i < len(doc.Elts); i++ {
		if pair, ok := doc.Elts[i].(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.BasicLit); ok {
				s.add("json %s %s", place, strings.Trim(key.Value, `"`))
			}
		}
	}
}
