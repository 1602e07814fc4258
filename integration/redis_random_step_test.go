package integration

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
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
func (s programStep) normalize(r *redisReply) {
	if s.form == sentAlone {
		r.normalize(s.commands[len(s.commands)-1])
		return
	}
	for i := range min(len(r.items), len(s.commands)) {
		r.items[i].normalize(s.commands[i])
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

// redisReply is a parsed reply.
type redisReply struct {
	text  string // as it came, without the items
	items []redisReply
}

func (c *redisConn) readReply() (r redisReply, err error) {
	first, err := c.in.Peek(1)
	if err != nil {
		return r, err
	}
	if !strings.Contains("*~>%", string(first)) {
		r.text, err = c.read()
		return r, err
	}
	if r.text, err = c.in.ReadString('\n'); err != nil {
		return r, err
	}
	n := r.number()
	if r.text[0] == '%' {
		n *= 2
	}
	r.items = make([]redisReply, max(n, 0))
	for i := 0; i < n && err == nil; i++ {
		r.items[i], err = c.readReply()
	}
	return r, err
}

// number returns an integer or a length, and 0 for other replies.
func (r *redisReply) number() int {
	n, _ := strconv.Atoi(strings.TrimSpace(r.text[1:]))
	return n
}

// content returns the bytes of a bulk string.
func (r *redisReply) content() string {
	_, rest, _ := strings.Cut(r.text, "\r\n")
	return strings.TrimSuffix(rest, "\r\n")
}

// normalize removes what Redis leaves unspecified: the order in hashes and sets, and the time that has passed.
func (r *redisReply) normalize(command []string) {
	switch command[0] {
	case "KEYS", "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER":
		r.sort(1)
	case "HELLO": // it describes the server
		r.items = nil
	case "HGETALL":
		r.sort(2)
	case "TTL":
		if n := r.number(); n > 0 {
			r.text = fmt.Sprintf(":%d\r\n", (n+ttlUnit/2)/ttlUnit*ttlUnit)
		}
	case "XPENDING":
		for _, entry := range r.items {
			if len(command) > 3 && len(entry.items) == 4 {
				entry.items[2].text = "idle time"
			}
		}
	}
}

// sort sorts the items, in runs of so many.
func (r *redisReply) sort(run int) {
	byFirst := func(a, b []redisReply) int { return strings.Compare(a[0].text, b[0].text) }
	r.items = slices.Concat(slices.SortedFunc(slices.Chunk(r.items, run), byFirst)...)
}

// compare returns the first difference from the reply of Redis.
func (r *redisReply) compare(want redisReply) error {
	if r.text != want.text {
		return fmt.Errorf("got %.200q, Redis has %.200q", r.text, want.text)
	}
	for i := range r.items {
		if err := r.items[i].compare(want.items[i]); err != nil {
			return fmt.Errorf("[%d] %w", i, err)
		}
	}
	return nil
}

func appendRequests(out []byte, requests [][]string) []byte {
	for _, args := range requests {
		out = fmt.Appendf(out, "*%d\r\n", len(args))
		for _, arg := range args {
			out = append(out, bulk(arg)...)
		}
	}
	return out
}

// exchange sends steps as one pipeline. The items of each result are the replies to the requests of one step.
func (c *redisConn) exchange(steps []programStep) ([]redisReply, error) {
	var out []byte
	results := make([]redisReply, len(steps))
	for i, s := range steps {
		results[i].items = make([]redisReply, s.replies())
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
		replies := results[i].items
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
