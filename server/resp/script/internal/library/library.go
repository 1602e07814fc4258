// Package library has the functions that Redis gives to Lua scripts, except for the table redis: base, string, table, math, bit, cjson,
// cmsgpack and struct. Each function counts the steps and the memory that it takes. See docs/decisions/0021-scripts.md.
package library

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// MaxValues bounds the arguments and results of a call of unpack and similar functions together, as in Redis.
const MaxValues = 8000

// Settings is the state of the libraries that a script can change.
type Settings struct {
	random    drand48
	json      jsonSettings
	collector collector
}

// Reset restores the defaults, and seeds math.random. Call it before each run.
func (s *Settings) Reset(seed uint32) {
	*s = Settings{json: defaultJSON(), collector: collector{pause: 200, stepMultiplier: 200}}
	s.random.seed(seed)
}

// Open adds the libraries to a new state.
func Open(state *lua.State, globals, stringMeta *lua.Table) *Settings {
	settings := &Settings{}
	add := func(name string, t *lua.Table) *lua.Table {
		globals.Set(lua.Constant(name), t.Value())
		return t
	}
	openBase(state, globals, &settings.collector)
	stringMeta.Set(lua.Constant("__index"), add("string", NewModule(state, stringLibrary())).Value())
	add("table", NewModule(state, tableLibrary()))
	add("bit", NewModule(state, bitLibrary()))
	add("cjson", newJSONModule(state, &settings.json))
	add("cmsgpack", NewModule(state, msgpackLibrary()))
	add("struct", NewModule(state, structLibrary()))
	mathModule := add("math", NewModule(state, mathLibrary(&settings.random)))
	mathModule.Set(lua.Constant("pi"), lua.Number(math.Pi))
	mathModule.Set(lua.Constant("huge"), lua.Number(math.Inf(1)))
	return settings
}

// NewModule returns a table of functions.
func NewModule(state *lua.State, functions map[string]lua.Builtin) *lua.Table {
	t := state.NewTable(0, len(functions))
	addFunctions(state, t, functions)
	return t
}

func addFunctions(state *lua.State, t *lua.Table, functions map[string]lua.Builtin) {
	for _, name := range slices.Sorted(maps.Keys(functions)) { // scripts can see the order
		t.Set(lua.Constant(name), state.NewBuiltin(functions[name]))
	}
}

// cString returns the part of a string that C sees.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}
