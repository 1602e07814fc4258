package script

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	lua "github.com/yuin/gopher-lua"
)

const (
	maxCalls     = 2048     // maximum depth of calls
	maxRegisters = 16 << 10 // values of all calls; each takes 16 bytes
	maxNested    = 1000     // maximum depth of answers and JSON documents
)

// sandbox is a machine with its library, and the state of the present run. A script cannot change
// anything that the next one sees.
type sandbox struct {
	state   *lua.LState
	global  *lua.LTable
	fixed   map[*lua.LTable]bool // tables that scripts cannot change
	null    *lua.LUserData       // what JSON's null is
	step    *lua.LFunction       // of ipairs
	helpers []*lua.LFunction     // of the rewritten text

	budget     budget
	script     *Script // that runs
	host       Host
	proto      int // of the answers to the script's commands
	random     drand48
	lastStatus *lua.LTable // see status

	registry *registry // while a library registers its functions
}

func newSandbox() *sandbox {
	s := &sandbox{
		fixed: map[*lua.LTable]bool{},
		null:  &lua.LUserData{Metatable: lua.LNil},
		state: lua.NewState(lua.Options{
			SkipOpenLibs: true, MinimizeStackMemory: true, CallStackSize: maxCalls,
			RegistrySize: 256, RegistryMaxSize: maxRegisters, RegistryGrowStep: 1024,
		}),
	}
	s.state.SetContext(&s.budget)
	s.step = s.function("ipairs", ipairsStep)
	for i, f := range []builtin{join, store, makeTable, reserve, index, spreadOut, bound} {
		s.helpers = append(s.helpers, s.function(strings.TrimSpace(helperNames()[i]), f))
	}
	s.protectGlobals()
	return s
}

// run runs a script. After an error, the machine must not be used again.
func (s *sandbox) run(b budget, script *Script, in Invocation, host Host) (answer Value, raised error) {
	defer func() {
		if cause := recover(); cause != nil { // the machine's own fault
			answer, raised = nil, fmt.Errorf("the script broke the machine: %v", cause)
			s.budget.end(raised)
		}
		s.budget.pause()
		s.budget.returnShared()
		s.host, s.budget.Context, s.registry, s.lastStatus = nil, nil, nil, nil
		s.global.RawSetString("KEYS", lua.LNil)
		s.global.RawSetString("ARGV", lua.LNil)
	}()
	s.budget, s.script, s.host, s.proto = b, script, host, 2
	s.budget.next, s.budget.origin = b.steps-patience, time.Now()
	late := new(atomic.Bool)
	s.budget.late = late
	defer context.AfterFunc(b.Context, func() { late.Store(true) })()
	s.budget.resume()
	s.budget.take(threadCost)
	s.random.seed(rand.Uint32())
	if in.function != nil {
		return s.runFunction(in)
	}
	s.global.RawSetString("KEYS", s.list(in.Keys))
	s.global.RawSetString("ARGV", s.list(in.Args))
	if raised = s.start(script); raised == nil {
		answer = s.value(s.state.Get(-1), 0)
		s.state.SetTop(0)
	}
	return answer, raised
}

// start runs the text of a script.
func (s *sandbox) start(script *Script) (raised error) {
	s.state.Push(s.state.NewFunctionFromProto(script.proto))
	for _, helper := range s.helpers {
		s.state.Push(helper)
	}
	return s.state.PCall(len(s.helpers), 1, nil)
}

// protectGlobals makes the environment an empty table, whose metatable has the globals. So the
// machine notices every assignment, and every unknown name.
func (s *sandbox) protectGlobals() {
	L := s.state
	env := L.Env
	s.global = s.library(baseLibrary())
	for _, lib := range []struct {
		name  string
		funcs map[string]builtin
	}{
		{"string", stringLibrary()}, {"table", tableLibrary()}, {"math", mathLibrary()},
		{"bit", bitLibrary()}, {"cjson", jsonLibrary()}, {"cmsgpack", msgpackLibrary()}, {"struct", structLibrary()}, {"redis", redisLibrary()},
	} {
		s.global.RawSetString(lib.name, s.library(lib.funcs))
	}
	s.constants()
	s.global.RawSetString("_G", env)
	s.global.RawSetString("_VERSION", lua.LString(lua.LuaVersion))
	s.global.Metatable = s.library(map[string]builtin{"__index": func(c call) int {
		c.fail("Script attempted to access nonexistent global variable '%s'", c.display(c.L.Get(2)))
		return 0
	}})
	env.Metatable = s.library(map[string]builtin{"__newindex": func(c call) int { c.fail(errReadOnlyTable); return 0 }})
	env.Metatable.(*lua.LTable).RawSetString("__index", s.global)
	s.fixed[env] = true
	strings := s.library(stringArithmetic())
	strings.RawSetString("__index", s.global.RawGetString("string"))
	L.SetMetatable(lua.LString(""), strings)
}

// library returns a table of functions that scripts cannot change.
func (s *sandbox) library(lib map[string]builtin) *lua.LTable {
	t := s.state.CreateTable(0, 32)
	for _, name := range slices.Sorted(maps.Keys(lib)) { // the order in which scripts see them
		t.RawSetString(name, s.function(name, lib[name]))
	}
	s.fixed[t] = true
	return t
}

func (s *sandbox) function(name string, f builtin) *lua.LFunction {
	return s.state.NewFunction(func(L *lua.LState) int { return f(call{s, L, name}) })
}

func (s *sandbox) constants() {
	set := func(lib, name string, v lua.LValue) { s.global.RawGetString(lib).(*lua.LTable).RawSetString(name, v) }
	set("math", "pi", lua.LNumber(3.14159265358979323846))
	set("math", "huge", lua.LNumber(math.Inf(1)))
	set("cjson", "null", s.null)
	for level, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		set("redis", name, lua.LNumber(level))
	}
	set("redis", "REPL_NONE", lua.LNumber(0))
	set("redis", "REPL_AOF", lua.LNumber(1))
	set("redis", "REPL_SLAVE", lua.LNumber(2))
	set("redis", "REPL_REPLICA", lua.LNumber(2))
	set("redis", "REPL_ALL", lua.LNumber(3))
	set("redis", "REDIS_VERSION", lua.LString(RedisVersion))
	set("redis", "REDIS_VERSION_NUM", lua.LNumber(likeRedisNumber))
}

const (
	// RedisVersion is the version of Redis whose behaviour is ours.
	RedisVersion    = "7.2.4"
	likeRedisNumber = 0x070204 // 0xMMmmpp

	// LikeRedis is the RedisVersion of release 1.0.0.
	//
	// Deprecated: Use RedisVersion.
	LikeRedis = "7.0.15"
)

// list returns a list of strings, or nil if there is no memory for them.
func (s *sandbox) list(list [][]byte) lua.LValue {
	size := tableCost + len(list)*(stringCost+gapCost)
	for _, b := range list {
		size += len(b)
	}
	if !s.budget.take(size) {
		return lua.LNil
	}
	t := s.state.CreateTable(len(list), 1)
	for _, b := range list {
		t.Append(lua.LString(b))
	}
	return t
}

// failureOf adds the script and the line to an error that it has raised.
func failureOf(raised error, script *Script, name string) Failure {
	text, line := raised.Error(), ""
	if e, ok := errors.AsType[*lua.ApiError](raised); ok {
		text, line = raisedText(e.Object), lineIn(e.StackTrace, script.chunk)
	}
	text += " script: " + name
	if line != "" {
		text += ", on @" + script.chunk + ":" + line + "."
	}
	return Failure(text)
}

// raisedText returns the text of an error. Only errors of commands have a kind of their own.
func raisedText(object lua.LValue) string {
	if t, ok := object.(*lua.LTable); ok {
		if text, ok := t.RawGetString("err").(lua.LString); ok {
			return string(text)
		}
	}
	return "ERR " + object.String()
}

// lineIn returns the number of the first line in a trace of the script's calls.
func lineIn(trace, chunk string) string {
	_, rest, found := strings.Cut(trace, chunk+":")
	line, _, _ := strings.Cut(rest, ":")
	if _, err := strconv.Atoi(line); !found || err != nil {
		return ""
	}
	return line
}
