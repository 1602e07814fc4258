package collection

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// FuzzCommands does commands one after the other, each on a line with its arguments, on one key per type. None may break anything,
// whatever its arguments are.
func FuzzCommands(f *testing.F) {
	answers, err := os.ReadFile(filepath.Join("testdata", "answers.txt"))
	if err != nil {
		f.Fatal(err)
	}
	for part := range strings.SplitSeq(string(answers), "#") {
		lines := strings.Split(part, "\n")
		for from := 1; from+30 < len(lines); from += 200 {
			f.Add(strings.Join(lines[from:from+30], "\n"))
		}
	}
	f.Add("hset\ta\t1\tb\t2\nhpexpire\t5\tfields\t1\ta\nhgetall\nhrandfield\t5\nhpersist\tfields\t1\ta\nhash|ends\nhash|end\t7\tb")
	f.Fuzz(func(t *testing.T, script string) {
		calls := map[Type]*Call{}
		for n, line := range strings.Split(script, "\n") {
			name, rest, _ := strings.Cut(line, "\t")
			verb := Find([]byte(name))
			if verb == nil || n > 50 {
				continue
			}
			c := calls[verb.Type]
			if c == nil {
				c = &Call{Tree: tree.New(memory{}), Key: []byte("k"), Seed: uint64(len(script))}
				c.Draft = func(_, size int) []byte { return append(make([]byte, 0, size), c.Text...)[:size] }
				calls[verb.Type] = c
			}
			var args [][]byte
			for arg := range strings.SplitSeq(rest, "\t") {
				args = append(args, []byte(arg))
			}
			if verb.Reach(args) > 1<<20 {
				continue
			}
			c.Now, c.DensePages = c.Now+3, n >= len(script)%50
			c.Compact = len(script)%2 == 0
			answer, changed := verb.Do(c, args)
			c.Answer, c.changed, c.place = Answer{}, false, nil
			c.Exists = c.Exists || changed && answer.Err == nil
		}
	})
}
