package redisconn

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// The steps of a random program: how they are sent, and which part of their replies is compared.

// The forms in which the commands of a step are sent.
const (
	SentAlone      = "alone"
	SentInMulti    = "MULTI"
	SentByPcall    = "EVAL with pcall"
	SentByCall     = "EVAL with call"
	SentInFunction = "FCALL"
	SentDiscarded  = "MULTI with DISCARD"
	SentReplyOff   = "CLIENT REPLY OFF"
	SentReplySkip  = "CLIENT REPLY SKIP"
)

// luaCommands runs the commands in ARGV with the function call. Each command begins with its length.
const luaCommands = `local replies, i = {}, 1
	while i <= #ARGV do
		local last = i + ARGV[i]
		replies[#replies + 1] = call(unpack(ARGV, i + 1, last))
		i = last + 1
	end
	return replies`

const LuaLibrary = "#!lua name=random\nredis.register_function('commands', function(_, ARGV) local call = redis.pcall " + luaCommands + " end)"

// TTLUnit divides all times to live, in seconds. Replies are rounded to it.
const TTLUnit = 100_000

// Step is a command, a transaction or a script.
type Step struct {
	Node      int // whose connection sends it
	Form      string
	Commands  [][]string
	Pipelined bool // the next step does not wait for the reply, if it has the same node
}

func (s Step) InLua() bool {
	return s.Form == SentByPcall || s.Form == SentByCall || s.Form == SentInFunction
}

// Replies returns how many of the step's requests are answered.
func (s Step) Replies() int {
	if s.Form == SentReplyOff || s.Form == SentReplySkip {
		return 1
	}
	return len(s.Requests())
}

// Requests returns what is sent.
func (s Step) Requests() [][]string {
	var args []string
	switch s.Form {
	case SentAlone:
		return s.Commands
	case SentInMulti:
		return slices.Concat([][]string{{"MULTI"}}, s.Commands, [][]string{{"EXEC"}})
	case SentDiscarded:
		return slices.Concat([][]string{{"MULTI"}}, s.Commands, [][]string{{"DISCARD"}})
	case SentReplyOff:
		return slices.Concat([][]string{{"CLIENT", "REPLY", "OFF"}}, s.Commands, [][]string{{"CLIENT", "REPLY", "ON"}})
	case SentReplySkip:
		var requests [][]string
		for _, command := range s.Commands {
			requests = append(requests, []string{"CLIENT", "REPLY", "SKIP"}, command)
		}
		return append(requests, []string{"INCR", "skipped"})
	case SentByPcall:
		args = []string{"EVAL", "local call = redis.pcall " + luaCommands, "0"}
	case SentByCall:
		args = []string{"EVAL", "local call = redis.call " + luaCommands, "0"}
	case SentInFunction:
		args = []string{"FCALL", "commands", "0"}
	}
	for _, command := range s.Commands {
		args = append(append(args, strconv.Itoa(len(command))), command...)
	}
	return [][]string{args}
}

// normalize changes the reply to the step's last request.
func (s Step) normalize(r *redis.Reply) {
	if s.Form == SentAlone {
		normalizeReply(r, s.Commands[len(s.Commands)-1])
		return
	}
	for i := range min(len(r.Items), len(s.Commands)) {
		normalizeReply(&r.Items[i], s.Commands[i])
	}
}

func (s Step) String() string {
	const shown = 14 // arguments
	var commands []string
	for _, args := range s.Commands {
		text := fmt.Sprintf("%.40q", args[:min(len(args), shown)])
		if len(args) > shown {
			text += fmt.Sprintf(" and %d more", len(args)-shown)
		}
		commands = append(commands, text)
	}
	if s.Pipelined {
		s.Form += ", pipelined"
	}
	return fmt.Sprintf("n%d, %s: %s", s.Node+1, s.Form, strings.Join(commands, "; "))
}

// normalizeReply removes what Redis leaves unspecified: the order in hashes and sets, and the time that has passed.
func normalizeReply(r *redis.Reply, command []string) {
	switch command[0] {
	case "KEYS", "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER":
		sortItems(r, 1)
	case "HELLO": // it describes the server
		r.Items = nil
	case "HGETALL":
		sortItems(r, 2)
	case "TTL":
		if n := r.Number(); n > 0 {
			r.Text = fmt.Sprintf(":%d\r\n", (n+TTLUnit/2)/TTLUnit*TTLUnit)
		}
	case "XPENDING":
		for _, entry := range r.Items {
			if len(command) > 3 && len(entry.Items) == 4 {
				entry.Items[2].Text = "idle time"
			}
		}
	}
}

// sortItems sorts in runs of so many.
func sortItems(r *redis.Reply, run int) {
	byFirst := func(a, b []redis.Reply) int { return strings.Compare(a[0].Text, b[0].Text) }
	r.Items = slices.Concat(slices.SortedFunc(slices.Chunk(r.Items, run), byFirst)...)
}

// CompareReplies returns the first difference from the reply of Redis.
func CompareReplies(r, want redis.Reply) error {
	if r.Text != want.Text {
		return fmt.Errorf("got %.200q, Redis has %.200q", r.Text, want.Text)
	}
	for i := range r.Items {
		if err := CompareReplies(r.Items[i], want.Items[i]); err != nil {
			return fmt.Errorf("[%d] %w", i, err)
		}
	}
	return nil
}

// AppendRequests appends commands in the Redis protocol.
func AppendRequests(out []byte, requests [][]string) []byte {
	for _, args := range requests {
		out = redis.AppendCommand(out, args...)
	}
	return out
}

// Exchange sends steps as one pipeline. The items of each result are the replies to the requests of one step.
func (c *Conn) Exchange(steps []Step) ([]redis.Reply, error) {
	var out []byte
	results := make([]redis.Reply, len(steps))
	for i, s := range steps {
		results[i].Items = make([]redis.Reply, s.Replies())
		out = AppendRequests(out, s.Requests())
	}
	if err := c.Socket.SetDeadline(time.Now().Add(suite.Timeout)); err != nil {
		return nil, err
	}
	written := make(chan error, 1)
	go func() { // A server may stop reading until its replies are read.
		_, err := c.Socket.Write(out)
		written <- err
	}()
	for i, s := range steps {
		replies := results[i].Items
		for j := range replies {
			var err error
			replies[j], err = c.ReadReply()
			if err != nil {
				return nil, errors.Join(fmt.Errorf("%v: %w", s, err), <-written)
			}
		}
		s.normalize(&replies[len(replies)-1])
	}
	return results, <-written
}

// SplitLine returns the words of a line. In double quotes a backslash begins an escape.
func SplitLine(t *testing.T, line string) (args []string) {
	t.Helper()
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		word, rest := "", ""
		if line[0] == '"' {
			quoted, err := strconv.QuotedPrefix(line)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			word, _ = strconv.Unquote(quoted) // it has been checked
			rest = line[len(quoted):]
		} else {
			word, rest, _ = strings.Cut(line, " ")
		}
		args, line = append(args, word), rest
	}
	return args
}

// CommandStep returns a step with one command for a node.
func CommandStep(node int, args ...string) Step {
	return Step{Node: node, Form: SentAlone, Commands: [][]string{args}, Pipelined: true}
}
