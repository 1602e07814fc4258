package script

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// maxRegistered bounds the names and descriptions of a library's functions, in bytes. They outlive the run, and a script can compute them.
const maxRegistered = 4 * MaxSource

// registry gets the functions of a library: all of them when it is loaded, and one when that is called.
type registry struct {
	script    *Script
	functions []Function
	names     map[string]bool // in lower case
	bytes     int

	wanted   string     // the function that is called; empty: none
	callback *lua.Table // has the wanted function as its item, so that its memory counts
}

// runFunction lets a library register its functions, and calls the one that is wanted.
func (s *sandbox) runFunction(main lua.Value, r *registry, keys, args lua.Value) lua.Value {
	r.callback = s.state.NewTable(1, 0)
	s.state.Push(r.callback.Value())
	s.registry = r
	s.state.Invoke(main)
	s.registry = nil
	if r.callback.Len() == 0 {
		return lua.Nil()
	}
	return s.state.Invoke(r.callback.Item(1), keys, args)
}

// registerFunction is redis.register_function.
func (s *sandbox) registerFunction(c lua.Call) int {
	if s.registry == nil {
		raiseFailure(c, "ERR redis.register_function can only be called on FUNCTION LOAD command")
	}
	f, callback := registration(c)
	c.Scan(len(f.Name))
	switch {
	case s.registry.wanted == "":
		s.registry.add(c, f)
	case s.registry.wanted == f.Name && s.registry.callback.Len() == 0:
		s.registry.callback.SetItem(1, callback)
	}
	return 0
}

func (r *registry) add(c lua.Call, f Function) {
	const functionSize = 64 // bytes
	r.bytes += functionSize + len(f.Name) + len(f.Description)
	switch {
	case r.bytes > maxRegistered:
		raiseFailure(c, fmt.Sprintf("ERR the names and descriptions of the functions are too long: the limit is %d MiB", maxRegistered>>20))
	case !isName(f.Name):
		raiseFailure(c, "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")
	case r.names[strings.ToLower(f.Name)]:
		raiseFailure(c, "ERR Function already exists in the library")
	}
	f.Name = strings.Clone(f.Name) // short strings of a run share their memory
	f.Description = strings.Clone(f.Description)
	f.Script = r.script
	r.names[strings.ToLower(f.Name)] = true
	r.functions = append(r.functions, f)
}

// registration reads the arguments of redis.register_function: a name and a function, or a table with them and more.
func registration(c lua.Call) (f Function, callback lua.Value) {
	switch {
	case c.Count() == 1 && c.Arg(1).Kind() == lua.TableKind:
		return namedArguments(c, c.Table(1))
	case c.Count() == 1:
		raiseFailure(c, "ERR calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	case c.Count() != 2:
		raiseFailure(c, "ERR wrong number of arguments to redis.register_function")
	case !c.Arg(1).HasText():
		raiseFailure(c, "ERR first argument to redis.register_function must be a string")
	case c.Arg(2).Kind() != lua.FunctionKind:
		raiseFailure(c, "ERR second argument to redis.register_function must be a function")
	}
	return Function{Name: c.Text(1)}, c.Arg(2)
}

func namedArguments(c lua.Call, t *lua.Table) (f Function, callback lua.Value) {
	for key, value := range t.All {
		require := func(ok bool, complaint string) {
			if !ok {
				raiseFailure(c, "ERR "+key.String()+" argument "+complaint)
			}
		}
		switch key.String() {
		case "function_name":
			require(value.HasText(), "given to redis.register_function must be a string")
			f.Name = value.String()
		case "description":
			require(value.HasText(), "given to redis.register_function must be a string")
			f.Description = value.String()
		case "callback":
			require(value.Kind() == lua.FunctionKind, "given to redis.register_function must be a function")
			callback = value
		case "flags":
			require(value.Kind() == lua.TableKind, "to redis.register_function must be a table representing function flags")
			f.Flags = functionFlags(c, value.Table())
		default:
			raiseFailure(c, "ERR unknown argument given to redis.register_function")
		}
	}
	switch {
	case f.Name == "":
		raiseFailure(c, "ERR redis.register_function must get a function name argument")
	case callback.IsNil():
		raiseFailure(c, "ERR redis.register_function must get a callback argument")
	}
	return f, callback
}

func functionFlags(c lua.Call, t *lua.Table) (flags Flags) {
	for i := range t.Len() {
		c.Work(1)
		flag := t.Item(i + 1).String()
		if !knownFlags.Has(flag) {
			raiseFailure(c, "ERR unknown flag given")
		}
		if !flags.Has(flag) {
			flags = append(flags, flag)
		}
	}
	return flags
}
