package script

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
	"github.com/ringraft/ringraft/server/resp/script/internal/library"
	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// redisModule returns the table redis.
func (s *sandbox) redisModule(state *lua.State) *lua.Table {
	t := library.NewModule(state, map[string]lua.Builtin{
		"call":               s.callCommand,
		"pcall":              s.tryCommand,
		"error_reply":        errorReply,
		"status_reply":       statusReply,
		"sha1hex":            sha1Hex,
		"log":                dropLog,
		"setresp":            s.setProto,
		"replicate_commands": func(c lua.Call) int { return c.Push(lua.Bool(true)) },
		"set_repl":           checkReplication,
		"acl_check_cmd":      s.checkCommand,
		"register_function":  s.registerFunction,
		// Redis answers the same without its debugger.
		"breakpoint": func(c lua.Call) int { return c.Push(lua.Bool(false)) },
		"debug":      func(lua.Call) int { return 0 },
	})
	for level, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		t.Set(lua.Constant(name), lua.Int(level))
	}
	for flags, name := range []string{"REPL_NONE", "REPL_AOF", "REPL_REPLICA", "REPL_ALL"} {
		t.Set(lua.Constant(name), lua.Int(flags))
	}
	t.Set(lua.Constant("REPL_SLAVE"), t.Field("REPL_REPLICA"))
	t.Set(lua.Constant("REDIS_VERSION"), lua.Constant(RedisVersion))
	t.Set(lua.Constant("REDIS_VERSION_NUM"), lua.Int(likeRedisNumber))
	return t
}

// raiseFailure raises an error as commands do.
func raiseFailure(c lua.Call, text string) { c.Raise(failure(c.State, text)) }

// callCommand is redis.call. It raises the error of a command.
func (s *sandbox) callCommand(c lua.Call) int {
	answer, failed := s.command(c)
	if failed {
		c.Raise(answer)
	}
	return c.Push(answer)
}

// tryCommand is redis.pcall. It returns the error of a command as a table.
func (s *sandbox) tryCommand(c lua.Call) int {
	answer, _ := s.command(c)
	return c.Push(answer)
}

// command carries a command out. The host owns the arguments that it gets.
func (s *sandbox) command(c lua.Call) (answer lua.Value, failed bool) {
	if s.registry != nil {
		return failure(c.State, "ERR a library can call commands only in its functions"), true
	}
	args, err := s.commandArgs(c)
	if err != nil {
		return failure(c.State, err.Error()), true
	}
	s.supervisor.pause()
	reply, err := s.host.Call(args, s.proto)
	if err == nil {
		err = s.supervisor.resume()
	}
	if err != nil {
		c.Abort(err)
	}
	c.Release(c.Held()) // the host counts what it keeps
	failed = reply[0] == '-'
	s.lastReply = len(reply)
	if reply[0] == '*' {
		s.memoryCredit += len(reply)
	}
	answer, _ = s.luaValue(reply)
	return answer, failed
}

// commandArgs copies the arguments of a call. Short arguments share an allocation.
func (s *sandbox) commandArgs(c lua.Call) ([][]byte, error) {
	const short, digits, header = 256, 32, 24 // bytes
	if c.Count() == 0 {
		return nil, errors.New("ERR Please specify at least one argument for this redis lib call")
	}
	size := 0
	for _, v := range c.Args() {
		switch {
		case v.IsString():
			s.offer(len(v.String()))
			size += len(v.String())
		case v.IsNumber():
			size += digits
		default:
			return nil, errors.New("ERR Lua redis lib command arguments must be strings or integers")
		}
	}
	c.Allocate(size + c.Count()*header)
	args := make([][]byte, c.Count())
	room := make([]byte, min(size, short))
	for i, v := range c.Args() {
		args[i] = slices.Clip(appendArgument(room[:0], v)) // not overwritten: it is new
		if len(args[i]) <= len(room) {
			room = room[len(args[i]):]
		}
	}
	return args, nil
}

// appendArgument writes a whole number as an integer, and any other number in its shortest form.
func appendArgument(b []byte, v lua.Value) []byte {
	if v.IsString() || math.IsNaN(v.Float()) {
		return longcopy.Append(b, v.String())
	}
	if math.Abs(v.Float()) == 1<<62 { // the last integer for Redis, and beyond that of AppendScore
		return strconv.AppendInt(b, int64(v.Float()), 10)
	}
	return number.AppendScore(b, v.Float())
}

// checkCommand is redis.acl_check_cmd.
func (s *sandbox) checkCommand(c lua.Call) int {
	args, err := s.commandArgs(c)
	if err != nil {
		raiseFailure(c, err.Error())
	}
	permitted, err := s.host.Permits(args)
	if err != nil {
		raiseFailure(c, err.Error())
	}
	return c.Push(lua.Bool(permitted))
}

const errReplyArguments = "ERR wrong number or type of arguments"

// errorReply returns an error as a table. If the text is one word, it adds the kind ERR.
func errorReply(c lua.Call) int {
	if c.Count() != 1 || !c.Arg(1).IsString() {
		return c.Push(failure(c.State, errReplyArguments))
	}
	c.Scan(len(c.Text(1)))
	kind, message, found := strings.Cut(strings.TrimPrefix(c.Text(1), "-"), " ")
	if !found {
		message = kind
		kind = "ERR"
	}
	return c.Push(failure(c.State, kind+" "+strings.Trim(message, "\r\n")))
}

func statusReply(c lua.Call) int {
	if c.Count() != 1 || !c.Arg(1).IsString() {
		return c.Push(failure(c.State, errReplyArguments))
	}
	return c.Push(field(c.State, "ok", c.Arg(1)))
}

// sha1Hex takes any value without a text as the empty string, such as the false of a missing key.
func sha1Hex(c lua.Call) int {
	if c.Count() != 1 {
		raiseFailure(c, "ERR wrong number of arguments")
	}
	text := ""
	if c.Arg(1).HasText() {
		text = c.Text(1)
	}
	c.Allocate(len(text))
	c.Scan(len(text))
	return c.Push(c.NewString(SHA(text)))
}

// checkReplication is redis.set_repl. It only checks its argument, because all changes are replicated.
func checkReplication(c lua.Call) int {
	flags, _ := c.ToNumber(c.Arg(1))
	switch {
	case c.Count() != 1:
		raiseFailure(c, "ERR redis.set_repl() requires one argument.")
	case lua.Truncate(flags)&^3 != 0:
		raiseFailure(c, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

// dropLog only checks its arguments, because scripts may not write to the node's log.
func dropLog(c lua.Call) int {
	level, ok := c.ToNumber(c.Arg(1))
	switch {
	case c.Count() < 2:
		raiseFailure(c, "ERR redis.log() requires two arguments or more.")
	case !ok:
		raiseFailure(c, "ERR First argument must be a number (log level).")
	case lua.Truncate(level) < 0 || lua.Truncate(level) > 3:
		raiseFailure(c, "ERR Invalid log level.")
	}
	return 0
}

// setProto sets the protocol version for the answers to the script's commands.
func (s *sandbox) setProto(c lua.Call) int {
	if c.Count() != 1 {
		raiseFailure(c, "ERR redis.setresp() requires one argument.")
	}
	n, ok := c.ToNumber(c.Arg(1))
	if !ok || lua.Truncate(n) != 2 && lua.Truncate(n) != 3 {
		raiseFailure(c, "ERR RESP version must be 2 or 3.")
	}
	s.proto = int(n)
	return 0
}
