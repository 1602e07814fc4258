package library

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// maxDocumentDepth bounds the recursion over JSON and MessagePack, whatever a script sets. Redis's stack ends there too.
const maxDocumentDepth = 8000

// jsonSettings are the settings of one cjson module.
type jsonSettings struct {
	// Holes in a list become null. A list is too sparse for that if its last index is above sparseSafe, and above sparseRatio times the
	// number of its items. It is then an error, or an object with sparseConvert.
	sparseConvert           choice
	sparseRatio, sparseSafe int

	encodeDepth, decodeDepth     int
	encodeInvalid, decodeInvalid choice // numbers that JSON does not have
	precision                    int
	keepBuffer                   choice // has no effect
}

// choice is the value of a switch.
type choice string

const (
	off    choice = "off"
	on     choice = "on"
	asNull choice = "null"
)

func defaultJSON() jsonSettings {
	return jsonSettings{
		sparseConvert: off, sparseRatio: 2, sparseSafe: 10,
		encodeDepth: 1000, decodeDepth: 1000,
		encodeInvalid: off, decodeInvalid: on,
		precision: lua.Precision, keepBuffer: on,
	}
}

func newJSONModule(state *lua.State, s *jsonSettings) *lua.Table {
	t := NewModule(state, map[string]lua.Builtin{
		"encode":                  s.encode,
		"decode":                  s.decode,
		"new":                     jsonNew,
		"encode_sparse_array":     configure(choiceOption(&s.sparseConvert), intOption(&s.sparseRatio, 0, math.MaxInt32), intOption(&s.sparseSafe, 0, math.MaxInt32)),
		"encode_max_depth":        configure(intOption(&s.encodeDepth, 1, math.MaxInt32)),
		"decode_max_depth":        configure(intOption(&s.decodeDepth, 1, math.MaxInt32)),
		"encode_number_precision": configure(intOption(&s.precision, 1, lua.Precision)),
		"encode_keep_buffer":      configure(choiceOption(&s.keepBuffer)),
		"encode_invalid_numbers":  configure(choiceOption(&s.encodeInvalid, asNull)),
		"decode_invalid_numbers":  configure(choiceOption(&s.decodeInvalid)),
	})
	t.Set(lua.Constant("null"), lua.Null())
	t.Set(lua.Constant("_NAME"), lua.Constant("cjson"))
	t.Set(lua.Constant("_VERSION"), lua.Constant("2.1.0"))
	return t
}

// jsonNew returns a module with settings of its own.
func jsonNew(c lua.Call) int {
	const moduleSteps = 100
	c.Work(moduleSteps)
	settings := defaultJSON()
	return c.Push(newJSONModule(c.State, &settings).Value())
}

// option changes a setting to the n-th argument, if there is one, and returns the setting.
type option func(c lua.Call, n int) lua.Value

// configure returns a function with one argument and one result for each option.
func configure(options ...option) lua.Builtin {
	return func(c lua.Call) int {
		if c.Count() > len(options) {
			c.BadArg(len(options)+1, "found too many arguments")
		}
		for i, apply := range options {
			c.Push(apply(c, i+1))
		}
		return len(options)
	}
}

func intOption(setting *int, least, most int) option {
	return func(c lua.Call, n int) lua.Value {
		value := c.IntOr(n, *setting)
		if value < least || value > most {
			c.BadArg(1, "expected integer between %d and %d", least, most)
		}
		*setting = value
		return lua.Int(value)
	}
}

func choiceOption(setting *choice, further ...choice) option {
	return func(c lua.Call, n int) lua.Value {
		switch c.Arg(n) {
		case lua.Nil():
		case lua.Bool(true):
			*setting = on
		case lua.Bool(false):
			*setting = off
		default:
			value := choice(c.Text(n))
			if value != on && value != off && !slices.Contains(further, value) {
				c.BadArg(n, "invalid option '%.200s'", value)
			}
			*setting = value
		}
		if slices.Contains(further, *setting) {
			return c.NewString(string(*setting))
		}
		return lua.Bool(*setting == on)
	}
}
