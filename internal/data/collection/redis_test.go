package collection

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/data/tree"
)

var record = flag.String("record", "", "`PATH` of a Redis server, 7.4 or later, whose answers are to be written to testdata/answers.txt")

// memory keeps the pages of a tree.
type memory map[uint64][]byte

func (m memory) Page(n uint64) []byte       { return m[n] }
func (m memory) SetPage(n uint64, p []byte) { m[n] = slices.Clone(p) }
func (m memory) RemovePage(n uint64)        { delete(m, n) }

// TestAnswersAreThoseOfRedis does the commands in testdata/answers.txt, which a Redis server has answered. They were drawn at
// random. Lines that begin with # begin a collection; in the others, the arguments are followed by the answer.
func TestAnswersAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	path := filepath.Join("testdata", "answers.txt")
	if *record != "" {
		if err := os.WriteFile(path, recordAnswers(t, *record), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	answers, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	compareAnswers(t, answers, false)
	compareAnswers(t, answers, true)
}

func compareAnswers(t *testing.T, answers []byte, compact bool) {
	var c *Call
	number, compared := 0, 0
	for line := range strings.Lines(string(answers)) {
		number++
		if line[0] == '#' {
			c = &Call{Tree: tree.New(memory{}), Key: []byte("k"), Seed: 1, Now: 1_700_000_000_000, Compact: compact}
			c.Draft = func(_, size int) []byte { return append(make([]byte, 0, size), c.Text...)[:size] }
			continue
		}
		words := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		name, args, want := words[0], words[1:len(words)-1], words[len(words)-1]
		encoded := make([][]byte, len(args))
		for i, arg := range args {
			encoded[i] = []byte(arg)
		}
		answer, changed := Find([]byte(name)).Do(c, encoded)
		c.Answer, c.changed, c.Exists = Answer{}, false, c.Exists || changed
		if got := shown(name, answer); got != want {
			t.Errorf("compact %v, line %d, %s %q: %s, Redis answers %s", compact, number, name, args, got, want)
		}
		compared++
	}
	if compared < 3000 {
		t.Errorf("%d commands were compared, want 3,000", compared)
	}
}

// shown returns an answer as the file has it.
func shown(name string, a Answer) string {
	answer := render(a)
	if list, ok := answer.([]string); ok && strings.HasPrefix(name, "xread") {
		answer = []string{fmt.Sprint([]string{"$k", fmt.Sprint(list)})} // fronts name the stream
	}
	return text(name, answer)
}

func text(name string, answer any) string {
	if list, ok := answer.([]string); ok && slices.Contains([]string{"hkeys", "hvals", "smembers", "hgetall"}, name) {
		slices.Sort(list) // their order is not Redis's
	}
	return times.ReplaceAllString(fmt.Sprintf("%q", answer), "$1:time")
}

// times are those in answers of streams: since when, or for how long, something is as it is.
var times = regexp.MustCompile(`(\[\$\d+-\d+ \$\w* |\$idle |\$inactive |\$seen-time |\$active-time |\[\$\d+-\d+ ):\d+`)

// renderReply is render for a reply of Redis.
func renderReply(r redis.Reply) any {
	switch {
	case r.Line() == "$-1":
		return "nil"
	case r.Line() == "*-1":
		return "nilarray"
	case r.Text[0] == '$':
		return "$" + r.Content()
	case r.Text[0] == '*':
		list := []string{}
		for _, item := range r.Items {
			list = append(list, fmt.Sprint(renderReply(item)))
		}
		return list
	}
	return r.Line()
}

func render(a Answer) any {
	if a.Err != nil {
		if a.Err.Error()[0] == '-' {
			return a.Err.Error()
		}
		return "-ERR " + a.Err.Error()
	}
	bulk := func(b []byte) string { return "$" + string(b) }
	list := []string{}
	for _, e := range a.List {
		if e == nil {
			list = append(list, "nil")
		} else {
			list = append(list, bulk(e))
		}
	}
	switch a.Shape {
	case Number:
		return fmt.Sprint(":", a.Number)
	case Place:
		if !a.Found {
			return "nil"
		}
		return fmt.Sprint(":", a.Number)
	case Value, Score:
		if !a.Found {
			return "nil"
		}
		return bulk(a.Value)
	case Done:
		return "+OK"
	case Popped:
		if !a.Found {
			return "nilarray"
		}
		return list
	case Flags:
		for i := range list {
			if a.List[i] == nil {
				list[i] = ":0"
			} else {
				list[i] = ":1"
			}
		}
		return list
	case Numbers:
		for i := range list {
			list[i] = strings.Replace(list[i], "$", ":", 1)
		}
		return list
	case Nested:
		if !a.Found {
			return "nilarray"
		}
		part, _ := renderParts(a.Value)
		return part
	case Ranked:
		if !a.Found {
			return "nilarray"
		}
		return []string{fmt.Sprint(":", a.Number), list[0]}
	}
	return list
}

// renderParts returns the first part of a nested answer with all that is in it, and what follows.
func renderParts(b []byte) (any, []byte) {
	p, b, ok := NextPart(b)
	if !ok {
		return "damaged", nil
	}
	switch p.Kind {
	case PartText:
		return "$" + string(p.Text), b
	case PartInteger:
		return fmt.Sprint(":", p.Number), b
	case PartNull:
		return "nil", b
	case PartNoList:
		return "nilarray", b
	case PartDict:
		p.Number *= 2
	}
	list := []string{}
	for range p.Number {
		var part any
		part, b = renderParts(b)
		list = append(list, fmt.Sprint(part))
	}
	return list, b
}

// commandLine returns a command as Redis knows it.
func commandLine(name string, args []string) []string {
	command, subcommand, divided := strings.Cut(name, "|")
	switch {
	case divided:
		return append([]string{command, subcommand, "k"}, args...)
	case name == "xread":
		return append(append([]string{name}, option("count", args[1:])...), "streams", "k", args[0])
	case name == "xreadgroup":
		line := append([]string{name, "group", args[0], args[1]}, option("count", args[3:])...)
		if len(args) > 4 {
			line = append(line, args[4])
		}
		return append(line, "streams", "k", args[2])
	}
	return append([]string{name, "k"}, args...)
}

func option(name string, args []string) []string {
	if len(args) == 0 {
		return nil
	}
	return []string{name, args[0]}
}

// recordAnswers draws commands, and asks a Redis server.
func recordAnswers(t *testing.T, server string) []byte {
	conn := oracle.StartProgram(t, server)
	answers := bufio.NewReader(conn)
	ask := func(args ...string) any {
		_, writeErr := conn.Write(redis.Command(args...))
		reply, err := redis.Read(answers)
		if err := errors.Join(writeErr, err); err != nil {
			t.Fatal(err)
		}
		return renderReply(reply)
	}
	var file []byte
	hashes := verbsOf(Hash, hashVerbs())
	sorted := verbsOf(Sorted, sortedVerbs())
	streams := verbsOf(Stream, streamVerbs())
	texts := verbsOf(Text, textVerbs())
	for part, verbs := range [][]Verb{hashes, verbsOf(Set, setVerbs()), sorted, sorted, verbsOf(List, listVerbs()), streams, streams, texts[:4], texts[4:], append(verbsOf(Hash, endVerbs()), hashes...)} {
		d := draw{rand.New(rand.NewPCG(uint64(part), 1)), part == 2, 0}
		ask("DEL", "k")
		file = fmt.Appendf(file, "# a %s\n", verbs[0].Type)
		for n := 0; n < 700; {
			v := verbs[d.IntN(len(verbs))]
			if !d.takes(&v) {
				continue
			}
			d.step = n
			args := d.arguments(&v)
			answer := text(v.Name, ask(commandLine(v.Name, args)...))
			if strings.Contains(answer, "wrong number") {
				continue // fronts say so
			}
			file = fmt.Appendf(file, "%s\n", strings.Join(append(append([]string{v.Name}, args...), answer), "\t"))
			n++
		}
	}
	return file
}
