package script

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// A library is a script that registers functions. Its text runs at each call of a function: machines are reused, and keep nothing
// between two runs.

// Library is a library that has been loaded.
type Library struct {
	Name      string
	Functions []Function // in the order in which they were registered
	script    *Script
}

// Function is a function of a library.
type Function struct {
	Name        string
	Description string // empty: none
	Flags       Flags
	Script      *Script // of its library
}

// Load compiles a library, and lets it register its functions. The error is about the library, or is that of ctx.
func (p *Pool) Load(ctx context.Context, text string) (*Library, error) {
	lib, err := p.compileLibrary(ctx, text)
	if err != nil {
		return nil, err
	}
	r := registry{script: lib.script, names: map[string]bool{}}
	switch _, raised, err := p.run(ctx, lib.script, Invocation{function: &r}, nil); {
	case err != nil:
		return nil, err
	case raised != nil:
		return nil, errors.New("ERR Error registering functions: " + raised.text)
	case len(r.functions) == 0:
		return nil, errors.New("ERR No functions registered")
	}
	lib.Functions = r.functions
	return lib, nil
}

func (p *Pool) compileLibrary(ctx context.Context, text string) (*Library, error) {
	if len(text) > MaxSource {
		return nil, fmt.Errorf("ERR Error compiling function: it has %d bytes; the limit is %d", len(text), MaxSource)
	}
	name, code, err := metadata(text)
	if err != nil {
		return nil, err
	}
	if err := p.turns.take(ctx); err != nil {
		return nil, err
	}
	defer p.turns.give()
	lib := &Library{Name: name, script: &Script{Text: text, chunk: libraryChunk}}
	lib.script.program, err = lua.Compile(code, libraryChunk)
	if err != nil {
		return nil, errors.New("ERR Error compiling function: " + err.Error())
	}
	return lib, nil
}

// metadata reads the first line of a library, such as #!lua name=math. It returns the text with an empty line in its place.
func metadata(text string) (name, code string, err error) {
	line, _, found := strings.Cut(text, "\n")
	words := strings.Fields(line)
	switch {
	case !strings.HasPrefix(text, "#!"):
		return "", "", errors.New("ERR Missing library metadata")
	case !found:
		return "", "", errors.New("ERR Invalid library metadata")
	}
	for _, word := range words[1:] {
		value, ok := strings.CutPrefix(word, "name=")
		switch {
		case !ok:
			return "", "", errors.New("ERR Invalid metadata value given: " + word)
		case name != "":
			return "", "", errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		name = value
	}
	switch {
	case len(words) == 1:
		return "", "", errors.New("ERR Library name was not given")
	case !isName(name):
		return "", "", errors.New("ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")
	case !strings.EqualFold(words[0], "#!lua"):
		return "", "", errors.New("ERR Engine '" + words[0][2:] + "' not found")
	}
	return name, text[len(line):], nil
}

func isName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r != '_' && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	})
}

// Call runs a function of a library, see [Pool.Run].
func (p *Pool) Call(ctx context.Context, f *Function, in Invocation, host Host) (Value, error) {
	in.function = &registry{wanted: f.Name}
	answer, raised, err := p.run(ctx, f.Script, in, host)
	if raised != nil {
		return raised.failure(f.Script, f.Name), nil
	}
	return answer, err
}
