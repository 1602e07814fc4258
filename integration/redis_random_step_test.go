package integration

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/redis"
)

// The steps of a random program: how they are sent, and which part of their replies is compared.

// The forms in which the commands of a step are sent.
const (
	sentAlone      = "alone"
	sentInMulti    = "MULTI"
	sentByPcall    = "EVAL with pcall"
	sentByCall     = "EVAL with call"
	sentInFunction = "FCALL"
	sentDiscarded  = "MULTI with DISCARD"
	sentReplyOff   = "CLIENT REPLY OFF"
	sentReplySkip  = "CLIENT REPLY SKIP"
)

// luaCommands runs the commands in ARGV with the function call. Each command begins with its length.
const luaCommands = `local replies, i = {}, 1
	while i <= #ARGV do
		local last = i + ARGV[i]
		replies[#replies + 1] = call(unpack(ARGV, i + 1, last))
		i = last + 1
	end
	return replies`

const luaLibrary = "#!lua name=random\nredis.register_function('commands', function(_, ARGV) local call = redis.pcall " + luaCommands + " end)"

// ttlUnit divides all times to live, in seconds. Replies are rounded to it.
const ttlUnit = 100_000

// programStep is a command, a transaction or a script.
type programStep struct {
	node      int // whose connection sends it
	form      string
	commands  [][]string
	pipelined bool // the next step does not wait for the reply, if it has the same node
}

func (s programStep) inLua() bool {
	return s.form == sentByPcall || s.form == sentByCall || s.form == sentInFunction
}

// replies returns how many of the step's requests are answered.
func (s programStep) replies() int {
	if s.form == sentReplyOff || s.form == sentReplySkip {
		return 1
	}
	return len(s.requests())
}

// requests returns what is sent.
func (s programStep) requests() [][]string {
	var args []string
	switch s.form {
	case sentAlone:
		return s.commands
	case sentInMulti:
		return slices.Concat([][]string{{"MULTI"}}, s.commands, [][]string{{"EXEC"}})
	case sentDiscarded:
		return slices.Concat([][]string{{"MULTI"}}, s.commands, [][]string{{"DISCARD"}})
	case sentReplyOff:
		return slices.Concat([][]string{{"CLIENT", "REPLY", "OFF"}}, s.commands, [][]string{{"CLIENT", "REPLY", "ON"}})
	case sentReplySkip:
		var requests [][]string
		for _, command := range s.commands {
			requests = append(requests, []string{"CLIENT", "REPLY", "SKIP"}, command)
		}
		return append(requests, []string{"INCR", "skipped"})
	case sentByPcall:
		args = []string{"EVAL", "local call = redis.pcall " + luaCommands, "0"}
	case sentByCall:
		args = []string{"EVAL", "local call = redis.call " + luaCommands, "0"}
	case sentInFunction:
		args = []string{"FCALL", "commands", "0"}
	}
	for _, command := range s.commands {
		args = append(append(args, strconv.Itoa(len(command))), command...)
	}
	return [][]string{args}
}

// normalize changes the reply to the step's last request.
func (s programStep) normalize(r *redis.Reply) {
	if s.form == sentAlone {
		normalizeReply(r, s.commands[len(s.commands)-1])
		return
	}
	for i := range min(len(r.Items), len(s.commands)) {
		normalizeReply(&r.Items[i], s.commands[i])
	}
}

func (s programStep) String() string {
	const shown = 14 // arguments
	var commands []string
	for _, args := range s.commands {
		text := fmt.Sprintf("%.40q", args[:min(len(args), shown)])
		if len(args) > shown {
			text += fmt.Sprintf(" and %d more", len(args)-shown)
		}
		commands = append(commands, text)
	}
	if s.pipelined {
		s.form += ", pipelined"
	}
	return fmt.Sprintf("n%d, %s: %s", s.node+1, s.form, strings.Join(commands, "; "))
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
			r.Text = fmt.Sprintf(":%d\r\n", (n+ttlUnit/2)/ttlUnit*ttlUnit)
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

// compareReplies returns the first difference from the reply of Redis.
func compareReplies(r, want redis.Reply) error {
	if r.Text != want.Text {
		return fmt.Errorf("got %.200q, Redis has %.200q", r.Text, want.Text)
	}
	for i := range r.Items {
		if err := compareReplies(r.Items[i], want.Items[i]); err != nil {
			return fmt.Errorf("[%d] %w", i, err)
		}
	}
	return nil
}

func appendRequests(out []byte, requests [][]string) []byte {
	for _, args := range requests {
		out = redis.AppendCommand(out, args...)
	}
	return out
}

// exchange sends steps as one pipeline. The items of each result are the replies to the requests of one step.
func (c *redisConn) exchange(steps []programStep) ([]redis.Reply, error) {
	var out []byte
	results := make([]redis.Reply, len(steps))
	for i, s := range steps {
		results[i].Items = make([]redis.Reply, s.replies())
		out = appendRequests(out, s.requests())
	}
	if err := c.conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	written := make(chan error, 1)
	go func() { // A server may stop reading until its replies are read.
		_, err := c.conn.Write(out)
		written <- err
	}()
	for i, s := range steps {
		replies := results[i].Items
		for j := range replies {
			var err error
			if replies[j], err = c.readReply(); err != nil {
				return nil, errors.Join(fmt.Errorf("%v: %w", s, err), <-written)
			}
		}
		s.normalize(&replies[len(replies)-1])
	}
	return results, <-written
}
