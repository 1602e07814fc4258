package lua

import (
	"errors"
	"fmt"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// MaxLevels is the depth of a syntax tree. Each operator in a chain such as a + b + c is a level.
const MaxLevels = 5000

func levelsError(chunk string, line int) error {
	return fmt.Errorf("%s:%d: chunk has too many syntax levels (the limit is %d)", chunk, line, MaxLevels)
}

func parseChunk(source, chunk string) ([]ast.Stmt, error) {
	if err := checkNesting(source, chunk); err != nil {
		return nil, err
	}
	statements, err := parse.Parse(strings.NewReader(source), chunk)
	bad, ok := errors.AsType[*parse.Error](err)
	switch {
	case !ok:
		return statements, err
	case bad.Pos.Line == parse.EOF:
		return nil, fmt.Errorf("%s:%d: %s near '<eof>'", chunk, 1+strings.Count(source, "\n"), bad.Message)
	}
	return nil, fmt.Errorf("%s:%d: %s near '%.80s'", chunk, bad.Pos.Line, bad.Message, bad.Token)
}

// checkNesting bounds the parser's stack, which takes hundreds of bytes for each open bracket, block or operator. It leaves syntax errors
// to the parser.
func checkNesting(source, chunk string) error {
	if len(source) <= MaxLevels {
		return nil
	}
	scanner := parse.NewScanner(strings.NewReader(source), chunk)
	var lexer parse.Lexer
	depth := 0
	open := []int{0} // the depth just inside each open bracket or block
	for depth <= MaxLevels {
		token, err := scanner.Scan(&lexer)
		if err != nil || token.Type == parse.EOF || len(open) == 0 {
			return nil
		}
		switch token.Type {
		case '(', '[', '{', parse.TDo, parse.TIf, parse.TRepeat, parse.TFunction:
			depth++
			open = append(open, depth)
		case ')', ']', '}', parse.TEnd, parse.TUntil:
			depth = open[len(open)-1] - 1
			open = open[:len(open)-1]
		case '-', '#', '^', parse.TNot, parse.T2Comma:
			depth++
		case ',', ';', '=', parse.TThen, parse.TWhile, parse.TFor, parse.TAnd, parse.TOr:
			depth = open[len(open)-1]
		}
	}
	return levelsError(chunk, max(scanner.Pos.Line, 1))
}
