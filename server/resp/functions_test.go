package resp

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

const twice = "#!lua name=%\nredis.register_function('%', function(keys, args) return redis.call('incrby', keys[1], args[1] * 2) end)"

// library returns a library of one function, both with this name.
func library(name string) string { return strings.ReplaceAll(twice, "%", name) }

// TestFunctionsAreTheSameAtAllFronts.
func TestFunctionsAreTheSameAtAllFronts(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	a, b := connect(t, node), connect(t, node)
	load := func(c *testClient, want string, words ...string) {
		t.Helper()
		if _, err := c.conn.Write([]byte(bulks(words...))); err != nil {
			t.Fatal(err)
		}
		if got := c.read(); !strings.HasPrefix(got, want) {
			t.Errorf("%.60q: %q, want %q", words, got, want)
		}
	}
	load(a, "one", "FUNCTION", "LOAD", library("one"))
	b.want("FCALL one 1 n 3", ":6")
	load(b, "two", "FUNCTION", "LOAD", library("two"))
	a.want("FCALL two 1 n 1", ":8")
	load(a, "-ERR Library 'two' already exists", "FUNCTION", "LOAD", library("two"))
	a.send("FUNCTION DUMP")
	dump := a.read()
	b.want("FUNCTION FLUSH", "+OK")
	a.want("FCALL one 1 n 3", "-ERR Function not found")
	load(b, "+OK", "FUNCTION", "RESTORE", dump)
	load(b, "-ERR Library 'one' already exists", "FUNCTION", "RESTORE", dump)
	load(b, "+OK", "FUNCTION", "RESTORE", dump, "REPLACE")
	load(b, "-ERR DUMP payload version or checksum are wrong", "FUNCTION", "RESTORE", dump[1:])
	a.want("FCALL one 1 n 1", ":10")
	a.want("FUNCTION DELETE one", "+OK")
	b.want("FCALL one 1 n 1", "-ERR Function not found")
}

func TestTooManyLibrariesAreRefusedAsSuch(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("CONFIG SET max-value-bytes 4096", "+OK")
	for i, want := range []string{"l0", "-ERR all function libraries together would have 6"} {
		text := fmt.Sprintf("#!lua name=l%d\nredis.register_function('f%d', function() end) --%s", i, i, strings.Repeat("x", 3000))
		if _, err := io.WriteString(c.conn, bulks("FUNCTION", "LOAD", text)); err != nil {
			t.Fatal(err)
		}
		if got := c.read(); !strings.HasPrefix(got, want) {
			t.Errorf("library %d: %s, want %s…", i, got, want)
		}
	}
	c.wantPrefix("FCALL f1 0", "-ERR Function not found")
}
