package main

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestUsersTextIsEscapedOnlyInTerminals(t *testing.T) {
	t.Parallel()
	const text, shown = "\x1b[31m\u009b\u202e", `\x1b[31m\u009b\u202e`
	s := clitest.NewShell(t)
	s.Put(t, "", "k", text)
	s.Run(t, "redis", "hset", "h", "f", text).Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "once", "work", "--", "printf", "%s", text).Check(t, console.ExitDone, text, "")
	s.Run(t, "get", "k").Check(t, console.ExitDone, text, "")

	terminal := clitest.Invocation{Env: s.Env, Terminal: true, Stdin: `{"\u001b[31m\u009b\u202e":1}`}
	terminal.Run(t, "get", "k").Check(t, console.ExitDone, shown+"\n", "")
	terminal.Run(t, "redis", "hget", "h", "f").Check(t, console.ExitDone, shown+"\n", "")
	terminal.Run(t, "once", "work", "--", "printf", "%s", text).Check(t, console.ExitDone, shown, "") // the stored output
	terminal.Run(t, "txn").Check(t, console.ExitUsage, "", shown+" is unknown")
	terminal.Run(t, "lock", "l", "--", "printf", "%s", text).Check(t, console.ExitDone, text, "") // the user's own program keeps its terminal

	var doc struct{ Value string }
	o := terminal.Run(t, "get", "k", "-o", "json")
	if o.Parse(t, &doc); doc.Value != text || strings.ContainsAny(o.Out, "\x1b\u009b\u202e") {
		t.Errorf("JSON in a terminal is %q, which means %q", o.Out, doc.Value)
	}
}
