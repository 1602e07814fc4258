package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestTerminalsGetOnlyText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Söder\t👩‍🔧 \\ שלום\r\n\ufffd\n": "Söder\t👩‍🔧 \\ שלום\r\n\ufffd\n",
		"\x1b[31m\x07\b\x00":             `\x1b[31m\x07\x08\x00`,
		"paid\rdue\r":                    `paid\rdue\r`,
		"\u009b31m\x7f\x9b":              `\u009b31m\u007f\x9b`,
		"\u202egnp.exe\u2066\u2028":      `\u202egnp.exe\u2066\u2028`,
		"\xe2\x80":                       `\xe2\x80`,
	} {
		for _, size := range []int{1, 2, len(text)} { // a buffer ends anywhere
			var screen bytes.Buffer
			w := &textWriter{terminal: &screen}
			for rest := text; rest != ""; rest = rest[min(size, len(rest)):] {
				if _, err := w.Write([]byte(rest[:min(size, len(rest))])); err != nil {
					t.Fatal(err)
				}
			}
			if w.flush(); screen.String() != want {
				t.Errorf("%q in writes of %d bytes: %q, want %q", text, size, &screen, want)
			}
		}
	}
}

func TestUsersTextIsEscapedOnlyInTerminals(t *testing.T) {
	t.Parallel()
	const text, shown = "\x1b[31m\u009b\u202e", `\x1b[31m\u009b\u202e`
	s := newShell(t)
	s.put(t, "", "k", text)
	s.run(t, "redis", "hset", "h", "f", text).check(t, exitDone, "1\n", "")
	s.run(t, "once", "work", "--", "printf", "%s", text).check(t, exitDone, text, "")
	s.run(t, "get", "k").check(t, exitDone, text, "")

	terminal := invocation{env: s.env, terminal: true, stdin: `{"\u001b[31m\u009b\u202e":1}`}
	terminal.run(t, "get", "k").check(t, exitDone, shown+"\n", "")
	terminal.run(t, "redis", "hget", "h", "f").check(t, exitDone, shown+"\n", "")
	terminal.run(t, "once", "work", "--", "printf", "%s", text).check(t, exitDone, shown, "") // the stored output
	terminal.run(t, "txn").check(t, exitUsage, "", shown+" is unknown")
	terminal.run(t, "lock", "l", "--", "printf", "%s", text).check(t, exitDone, text, "") // the user's own program keeps its terminal

	var doc struct{ Value string }
	o := terminal.run(t, "get", "k", "-o", "json")
	if o.parse(t, &doc); doc.Value != text || strings.ContainsAny(o.out, "\x1b\u009b\u202e") {
		t.Errorf("JSON in a terminal is %q, which means %q", o.out, doc.Value)
	}
}

func TestTheLogIsTextInATerminal(t *testing.T) {
	t.Parallel()
	var screen bytes.Buffer
	con := &console{err: &screen, errTerminal: true}
	defer con.guardTerminals()()
	con.logger("info", "json").Info("refused", "user", "\u009b\u202e")
	if !strings.Contains(screen.String(), `"user":"\u009b\u202e"`) {
		t.Errorf("the log is %q", &screen)
	}
}
