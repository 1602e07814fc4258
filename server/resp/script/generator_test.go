package script

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	programs  = flag.Uint64("programs", 300, "number of generated Lua programs to compare with Redis")
	firstSeed = flag.Uint64("seed", 1, "seed of the first generated Lua program")
)

const (
	casesPerProgram = 20
	grammarDepth    = 6
)

// rule has the alternatives of a name in the grammar. The first few of them do not recurse.
type rule struct {
	alternatives []string
	flat         int
}

type grammar map[string]*rule

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func parseGrammar(text string) grammar {
	g := grammar{"nothing": {alternatives: []string{""}, flat: 1}}
	var current *rule
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '\t':
			current.alternatives = append(current.alternatives, strings.Split(line[1:], " | ")...)
		default:
			name, rest, _ := strings.Cut(line, ": ")
			alternatives := strings.Split(rest, " | ")
			current = &rule{alternatives: alternatives, flat: len(alternatives)}
			g[name] = current
		}
	}
	return g
}

var ruleName = regexp.MustCompile(`\$[a-z]+`)

func (g grammar) expand(text string, random *rand.Rand, depth int) string {
	return ruleName.ReplaceAllStringFunc(text, func(name string) string {
		r := g[name[1:]]
		choices := len(r.alternatives)
		if depth <= 0 {
			choices = r.flat
		}
		return g.expand(r.alternatives[random.IntN(choices)], random, depth-1)
	})
}

// cases returns the lines of a program. They share variables, and each logs its results or its error.
func (g grammar) cases(seed uint64) []string {
	random := rand.New(rand.NewPCG(seed, 0))
	var lines []string
	for i := range casesPerProgram {
		lines = append(lines, fmt.Sprintf("case(%d, function(...) %s end)", i, g.expand("$block", random, 3+random.IntN(grammarDepth-2))))
	}
	return lines
}

func TestGeneratedProgramsMatchRedis(t *testing.T) {
	t.Parallel()
	redis := startRedis(t)
	g := parseGrammar(readTestdata(t, "grammar.txt"))
	prelude := readTestdata(t, "prelude.lua")
	pool := NewPool()
	for seed := *firstSeed; seed < *firstSeed+*programs; seed++ {
		cases := g.cases(seed)
		program := prelude + strings.Join(cases, "\n") + "\ncollectgarbage('restart') return table.concat(log, '\\n') .. '\\nend'"
		want := redis.eval(t, program)
		if !strings.HasSuffix(want, "\nend") {
			t.Fatalf("-seed %d does not run in Redis: %s", seed, want)
		}
		if got := evalHere(t, pool, program); got != want {
			t.Errorf("-seed %d -programs 1: %s", seed, firstDifference(cases, got, want))
		}
	}
}

func firstDifference(cases []string, got, want string) string {
	gotLines := strings.Split(got+"\n", "\n")
	current := 0
	for i, line := range strings.Split(want, "\n") {
		if gotLines[i] != line {
			return fmt.Sprintf("%s\n got %q\nwant %q", cases[current], gotLines[i], line)
		}
		if number, ok := strings.CutPrefix(line, "case "); ok {
			current, _ = strconv.Atoi(number)
		}
	}
	return "the log is longer than that of Redis"
}
