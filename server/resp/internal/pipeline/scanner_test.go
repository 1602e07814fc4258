package pipeline

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// FuzzParseRead: what is taken for a read is one to the reader of commands, too.
func FuzzParseRead(f *testing.F) {
	for _, s := range []string{bulks("GET", "k"), bulks("get", strings.Repeat("k", 300)), bulks("GET", ""), bulks("GETX", "k"), bulks("MGET", "k", "l"),
		"GET k\r\n", "$3\r\nGET\r\n", "*2\r\n$3\r\nGET\r\n$05\r\nabcde\r\n", "*2\r\n$3\r\nGET\r\n$5\r\nabcdef\r\n", "*2\r\n$3\r\nGET\r\n$-1\r\n",
		bulks("HGET", "k", "f"), bulks("lrange", "k", "0", "9"), bulks("HGET", "k"), bulks("HGET", "", "f"), bulks("HSET", "k", "f", "v"),
		bulks("HGETALL", "k") + bulks("HGETALL", "l"), bulks("HGET", "k", ""), "*3\r\n$4\r\nHGET\r\n$1\r\nk\r\n$-1\r\n", "*3\r\n$4\r\nHGET\r\n$01\r\nk\r\n$1\r\nf\r\n"} {
		f.Add([]byte(s), 0)
		f.Add([]byte(s), 3)
	}
	l := scanner{catalog: newTestCatalog()}
	f.Fuzz(func(t *testing.T, sent []byte, cut int) {
		if cut > 0 && cut < len(sent) {
			sent = sent[:len(sent)-cut]
		}
		l.reset(0)
		cmd, found, size := l.next(sent)
		if cmd == nil {
			return
		}
		args, err := newTestReader(bytes.NewReader(sent[:size])).Next()
		if err != nil || !strings.EqualFold(string(args[0]), cmd.Name) || !slices.EqualFunc(args[1:], found, bytes.Equal) {
			t.Fatalf("%q is taken for %s %q; it is %q, %v", sent, cmd.Name, found, args, err)
		}
	})
}
