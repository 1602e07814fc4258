package resp

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

// FuzzCommand sends any command in a transaction, where none waits. Each gets a well-formed answer, and the connection goes on.
func FuzzCommand(f *testing.F) {
	lines, err := os.ReadFile("../../integration/redis/testdata/redis.txt")
	if err != nil {
		f.Fatal(err)
	}
	seeded := map[string]int{} // by command
	for line := range bytes.Lines(lines) {
		name, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(string(line))), " ")
		if seeded[name]++; seeded[name] <= 2 {
			f.Add(bytes.TrimSpace(line))
		}
	}
	_, addr := startServer(f, ServerConfig{Node: newTestNode(f)})
	f.Fuzz(func(t *testing.T, line []byte) {
		args, err := newTestReader(strings.NewReader(string(line) + "\n")).Next()
		if err != nil {
			return
		}
		words := make([]string, len(args))
		for i, arg := range args {
			words[i] = string(arg)
		}
		switch strings.ToLower(words[0]) {
		case "quit", "post", "host:", "client": // they may end the connection, or its answers
			return
		}
		c := dial(t, addr)
		defer c.conn.Close()
		c.do("MULTI")
		if _, err := c.conn.Write([]byte(bulks(words...))); err != nil {
			t.Fatal(err)
		}
		c.read()
		c.do("EXEC")
		if got := c.do("ECHO on"); got != "on" {
			t.Errorf("after %q: %s", words, got)
		}
	})
}
