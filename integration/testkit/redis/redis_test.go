package redis

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// slowly has the smallest buffer, and gets one byte at a time.
func slowly(text string) *bufio.Reader {
	return bufio.NewReaderSize(iotest.OneByteReader(strings.NewReader(text)), 16)
}

func TestAReplyIsReadWholeAndNoFurther(t *testing.T) {
	const next = "+next\r\n"
	for name, c := range map[string]struct {
		raw, content  string
		number, items int
		isNil         bool
		refusal       error
	}{
		"status":                {raw: "+OK\r\n"},
		"line beyond a buffer":  {raw: "+" + strings.Repeat("long ", 20) + "\r\n"},
		"error":                 {raw: "-ERR no\r\n", refusal: Error("-ERR no")},
		"integer":               {raw: ":-7\r\n", number: -7},
		"string with a line":    {raw: "$6\r\na\r\n-\r\n\r\n", content: "a\r\n-\r\n"},
		"empty string":          {raw: "$0\r\n\r\n"},
		"null string":           {raw: "$-1\r\n", number: -1, isNil: true},
		"null array":            {raw: "*-1\r\n", number: -1, isNil: true},
		"empty array":           {raw: "*0\r\n"},
		"nested arrays":         {raw: "*2\r\n*1\r\n$1\r\na\r\n:1\r\n", number: 2, items: 2},
		"errors in an array":    {raw: "*3\r\n-A\r\n-B\r\n:1\r\n", number: 3, items: 3, refusal: Error("-A")},
		"null":                  {raw: "_\r\n", isNil: true},
		"scalars of RESP3":      {raw: "~3\r\n,1.5\r\n#t\r\n(12345678901234567890\r\n", number: 3, items: 3},
		"verbatim string":       {raw: "=5\r\ntxt:a\r\n", content: "txt:a"},
		"bulk error":            {raw: "!3\r\nERR\r\n", content: "ERR", refusal: Error("!3")},
		"map":                   {raw: "%1\r\n+k\r\n+v\r\n", number: 1, items: 2},
		"push":                  {raw: ">2\r\n+invalidate\r\n_\r\n", number: 2, items: 2},
		"attributes of an item": {raw: "*1\r\n|1\r\n+k\r\n+v\r\n:1\r\n", number: 1, items: 1},
	} {
		t.Run(name, func(t *testing.T) {
			in := slowly(c.raw + c.raw + next)
			r, err := Read(in)
			if err != nil || r.Raw() != c.raw || r.Content() != c.content || r.Number() != c.number || len(r.Items) != c.items || r.IsNil() != c.isNil {
				t.Errorf("Read: got %q, %v; want %+v", r, err, c)
			}
			if err := Skip(in); err != c.refusal {
				t.Errorf("Skip: got %v, want %v", err, c.refusal)
			}
			if rest, _ := io.ReadAll(in); string(rest) != next {
				t.Errorf("%q is left, want %q", rest, next)
			}
			for end := range len(c.raw) {
				_, readErr := Read(slowly(c.raw[:end]))
				skipErr := Skip(slowly(c.raw[:end]))
				if readErr == nil || skipErr == nil || skipErr == c.refusal {
					t.Errorf("%q: got %v and %v, want errors for a reply that is cut off", c.raw[:end], readErr, skipErr)
				}
			}
		})
	}
}

func TestMalformedRepliesAreErrors(t *testing.T) {
	for _, raw := range []string{"\n", "\r\n", "+OK\n", "OK\r\n", "$\r\n", "$x\r\n", "$-2\r\n", "%-1\r\n", "$1\r\nab\r\n", "*1\r\n?\r\n", "$2000000000\r\n"} {
		if r, err := Read(slowly(raw + "+next\r\n")); err == nil || err == io.ErrUnexpectedEOF {
			t.Errorf("%q: got %q, %v; want an error that names the fault", raw, r, err)
		}
	}
}

func TestSkipDoesNotAllocate(t *testing.T) {
	const runs = 100
	in := bufio.NewReader(strings.NewReader(strings.Repeat("*3\r\n+OK\r\n:1\r\n$12\r\nhello, world\r\n", runs+1)))
	allocations := testing.AllocsPerRun(runs, func() {
		if err := Skip(in); err != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 {
		t.Errorf("got %v allocations per reply, want 0", allocations)
	}
}

func TestCommand(t *testing.T) {
	const want = "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nGET\r\n$0\r\n\r\n"
	if got := AppendCommand(Command("PING"), "GET", ""); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
