package redis

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// The positions of some fields in the description of a command.
const (
	arityField       = 1
	subcommandsField = 9
)

func TestCommandsAreDescribedAsInRedis(t *testing.T) {
	t.Parallel()
	theirs := startRedisServer(t)
	ours := redisconn.Dial(t, livecluster.Start(t, 1, "--replicas", "1", "--resp-mode", "standalone").Nodes[0].RESP)
	compare := func(line string) {
		got := outline(replyTo(t, ours, line))
		want := outline(replyTo(t, theirs, line))
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
	for _, proto := range []string{"2", "3"} {
		ours.Must(t, "HELLO", proto)
		theirs.Must(t, "HELLO", proto)
		known := descriptions(theirs.MustReply(t, "COMMAND"))
		calls := strings.Split(callsWithOptions, ";")
		for name, description := range descriptions(ours.MustReply(t, "COMMAND")) {
			expected, shared := known[name]
			if !shared {
				continue
			}
			want := outline(expected)
			if isWait(name) {
				want = strings.Replace(want, " +@blocking", "", 1)
			}
			if got := outline(description); got != want {
				t.Errorf("RESP%s:\n got %s\nwant %s", proto, got, want)
			}
			if name != "pfmerge" { // Redis finds no key if it has no source
				calls = append(calls, shortestCall(name, description.Items[arityField].Number()))
			}
		}
		if len(calls) < 300 {
			t.Errorf("only %d calls are compared", len(calls))
		}
		compare("COMMAND INFO GET nothing Config|Get xinfo|help config|nothing get|x config|get|x")
		for _, call := range calls {
			compare("COMMAND GETKEYS " + call)
			compare("COMMAND GETKEYSANDFLAGS " + call)
		}
	}
}

const callsWithOptions = `SET a b GET; SET a get; BITFIELD a GET u8 0; BITFIELD a OVERFLOW SAT INCRBY u8 0 1; MSET a 1 b 2; BITOP OR a b c;
	SORT a BY b GET c STORE d; SORT_RO a BY b; GEORADIUS a 0 0 1 m STORE b; GEORADIUSBYMEMBER a m 1 m STOREDIST b; PFMERGE a b c; RENAME a b;
	XREAD COUNT 1 STREAMS a b 0 0; XREADGROUP GROUP g c STREAMS a >; ZUNIONSTORE a 2 b c; ZUNION 3 a; BLPOP a b 0; BLMPOP 0 2 a b LEFT;
	EVAL x 0; EVAL x 2 a b c; FCALL_RO f 1 a; OBJECT nothing a; OBJECT ENCODING a b; MEMORY STATS a; XINFO HELP a; XINFO; GET a b; nothing a`

// replyTo also returns a reply that is an error.
func replyTo(t *testing.T, conn *redisconn.Conn, line string) redis.Reply {
	sendErr := conn.Send(strings.Fields(line)...)
	reply, err := conn.ReadReply()
	if sendErr != nil || err != nil {
		t.Fatal(line, sendErr, err)
	}
	return reply
}

// shortestCall fills a command up with arguments that can be keys, and numbers of keys.
func shortestCall(name string, arity int) string {
	words := strings.Split(name, "|")
	return strings.Join(words, " ") + strings.Repeat(" 1", max(arity, -arity)-len(words))
}

// descriptions returns the commands and subcommands by name, each without its subcommands.
func descriptions(commands redis.Reply) map[string]redis.Reply {
	byName := map[string]redis.Reply{}
	for _, command := range commands.Items {
		for _, sub := range command.Items[subcommandsField].Items {
			byName[sub.Items[0].Content()] = sub
		}
		command.Items[subcommandsField].Items = nil
		byName[command.Items[0].Content()] = command
	}
	return byName
}

// outline returns a reply with its types. It leaves out Redis's notes for readers, and the flag loading, which describes our own start.
func outline(r redis.Reply) string {
	if r.IsNil() || !strings.Contains("*~%", r.Text[:1]) {
		return strings.Join(strings.Fields(r.Text), " ")
	}
	var items []string
	for _, item := range r.Items {
		items = append(items, outline(item))
	}
	if slices.Index(items, "$5 notes") == 0 {
		items = items[2:]
	}
	items = slices.DeleteFunc(items, func(item string) bool { return item == "+loading" })
	return r.Text[:1] + "[" + strings.Join(items, " ") + "]"
}
