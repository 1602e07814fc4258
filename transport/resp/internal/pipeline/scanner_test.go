package pipeline

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// FuzzParseGet: what is taken for a GET is one to the reader of commands, too.
func FuzzParseGet(f *testing.F) {
	for _, s := range []string{bulks("GET", "k"), bulks("get", strings.Repeat("k", 300)), bulks("GET", ""), bulks("GETX", "k"), bulks("SET", "k", "v"),
		"GET k\r\n", "*2\r\n$3\r\nGET\r\n$05\r\nabcde\r\n", "*2\r\n$3\r\nGET\r\n$5\r\nabcdef\r\n", "*2\r\n$3\r\nGET\r\n$-1\r\n"} {
		f.Add([]byte(s), 0)
		f.Add([]byte(s), 5)
	}
	f.Fuzz(func(t *testing.T, sent []byte, cut int) {
		if cut > 0 && cut < len(sent) {
			sent = sent[:len(sent)-cut]
		}
		key, size := parseGet(sent)
		if size == 0 {
			return
		}
		args, err := newTestReader(bytes.NewReader(sent[:size])).Next()
		if err != nil || len(args) != 2 || !strings.EqualFold(string(args[0]), "get") || !bytes.Equal(args[1], key) {
			t.Fatalf("%q is taken for a GET of %q; it is %q, %v", sent, key, args, err)
		}
	})
}

// FuzzParseRead: what is taken for a read of elements is one to the reader of commands, too.
func FuzzParseRead(f *testing.F) {
	for _, s := range []string{bulks("HGET", "k", "f"), bulks("lrange", "k", "0", "9"), bulks("HGET", "k"), bulks("HGET", "", "f"), bulks("HSET", "k", "f", "v"),
		bulks("HGETALL", "k") + bulks("HGETALL", "l"), bulks("HGET", "k", ""), "*3\r\n$4\r\nHGET\r\n$1\r\nk\r\n$-1\r\n", "*3\r\n$4\r\nHGET\r\n$01\r\nk\r\n$1\r\nf\r\n"} {
		f.Add([]byte(s), 0)
		f.Add([]byte(s), 3)
	}
	l := scanner{catalog: newTestCatalog()}
	f.Fuzz(func(t *testing.T, sent []byte, cut int) {
		if cut > 0 && cut < len(sent) {
			sent = sent[:len(sent)-cut]
		}
		l.reads, l.words = l.reads[:0], l.words[:0]
		cmd, size := l.parseRead(sent)
		if cmd == nil {
			return
		}
		args, err := newTestReader(bytes.NewReader(sent[:size])).Next()
		read := l.reads[0]
		if err != nil || !strings.EqualFold(string(args[0]), cmd.Name) || !slices.EqualFunc(args[1:], append([][]byte{read.Key}, read.Args...), bytes.Equal) {
			t.Fatalf("%q is taken for %s %q %q; it is %q, %v", sent, cmd.Name, read.Key, read.Args, args, err)
		}
	})
}
