package resp

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// FUNCTION. The texts of all libraries are one record of the cluster, so all nodes have the same, and the names of functions are
// unique. Each node keeps the libraries as it has compiled them, until the record has another version.

func functionCommands() []row {
	return []row{
		{Spec: command.Spec{Name: "function", Arity: -2, Flags: command.NoScript | command.ForScripts, Summary: "Keeps libraries of functions."}, subcommands: []subcommand{
			{"load", -3, forAdmins(functionLoad)},
			{"delete", 3, forAdmins(functionDelete)},
			{"flush", -2, forAdmins(functionFlush)},
			{"restore", -3, forAdmins(functionRestore)},
			{"dump", 2, functionDump},
			{"list", -2, functionList},
			{"stats", 2, functionStats},
			{"kill", 2, failWith(wire.Error("NOTBUSY No scripts in execution right now."))},
		}},
	}
}

// functions are the libraries of the cluster, as this node knows them.
type functions struct {
	deletions deletions
	lease     libraryLease

	mu      sync.Mutex
	latest  *libraries
	read    time.Time // when the read of latest began
	changed time.Time // when a change by a client of this node ended
}

// libraries do not change.
type libraries struct {
	version uint64   // of their record; 0: there is none
	texts   []string // sorted by the names of the libraries
	all     []*script.Library
	byName  map[string]libraryFunction // in lower case
}

type libraryFunction struct {
	library  *script.Library
	function *script.Function
}

func librariesSlot() uint16 { return op.XXHash.SlotOf([]byte("functions")) }

// librariesKey is the key of the record.
func librariesKey() []byte {
	return op.AttachedKey(librariesSlot(), op.FunctionKind, []byte("libraries"))
}

// libraries returns what all nodes have now.
func (s *Server) libraries(ctx context.Context) (*libraries, error) {
	f, opts := &s.functions, caller.Options{User: access.System, Level: op.Fresh}
	begun := time.Now()
	res := s.cfg.Cluster.Do(ctx, op.Stat{Key: librariesKey()}, opts)
	f.mu.Lock()
	latest := f.latest
	f.mu.Unlock()
	if res.Err == nil && latest != nil && latest.version == res.Version {
		f.noteRead(latest, begun)
		return latest, nil
	}
	if res.Err == nil {
		res = s.cfg.Cluster.Do(ctx, op.Get{Key: librariesKey()}, opts)
	}
	if res.Err != nil {
		return nil, wire.ErrorOf(res.Err)
	}
	var texts []string
	if res.Found {
		if err := op.DecodeDetail(res.Value, &texts); err != nil {
			return nil, wire.Error("ERR the libraries are damaged: " + err.Error())
		}
	}
	all, err := s.load(ctx, texts)
	if err != nil {
		return nil, err
	}
	all.version = res.Version
	f.noteRead(all, begun)
	return all, nil
}

// load compiles libraries. The names of their functions must differ.
func (s *Server) load(ctx context.Context, texts []string) (*libraries, error) {
	l := &libraries{}
	for _, text := range texts {
		lib, err := s.compileLibrary(ctx, text)
		if err != nil {
			return nil, err
		}
		if err := l.add(lib, text); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// compileLibrary compiles a text, unless it is among the latest libraries.
func (s *Server) compileLibrary(ctx context.Context, text string) (*script.Library, error) {
	s.functions.mu.Lock()
	latest := s.functions.latest
	s.functions.mu.Unlock()
	if latest != nil {
		if i := slices.Index(latest.texts, text); i >= 0 {
			return latest.all[i], nil
		}
	}
	lib, err := s.scripts.Pool().Load(ctx, text)
	switch {
	case ctx.Err() != nil:
		return nil, wire.ErrLate
	case errors.Is(err, script.ErrBusy):
		return nil, wire.OverLimit(err)
	case err != nil:
		return nil, wire.Error("ERR " + strings.TrimPrefix(err.Error(), "ERR "))
	}
	return lib, nil
}

// find returns the place of a library.
func (l *libraries) find(name string) (i int, found bool) {
	return slices.BinarySearchFunc(l.all, name, func(lib *script.Library, name string) int { return strings.Compare(lib.Name, name) })
}

func (l *libraries) add(lib *script.Library, text string) error {
	i, found := l.find(lib.Name)
	if found {
		return wire.Error("ERR Library '" + lib.Name + "' already exists")
	}
	for _, f := range lib.Functions {
		if _, other := l.function(f.Name); other != nil {
			return wire.Error("ERR Function " + f.Name + " already exists")
		}
	}
	if l.byName == nil {
		l.byName = map[string]libraryFunction{}
	}
	for k, f := range lib.Functions {
		l.byName[strings.ToLower(f.Name)] = libraryFunction{lib, &lib.Functions[k]}
	}
	l.all, l.texts = slices.Insert(l.all, i, lib), slices.Insert(l.texts, i, text)
	return nil
}

func (l *libraries) remove(i int) {
	for _, f := range l.all[i].Functions {
		delete(l.byName, strings.ToLower(f.Name))
	}
	l.all, l.texts = slices.Delete(l.all, i, i+1), slices.Delete(l.texts, i, i+1)
}

// function returns a function with its library, or nil.
func (l *libraries) function(name string) (*script.Library, *script.Function) {
	found := l.byName[strings.ToLower(name)]
	return found.library, found.function
}

// changeLibraries lets change a copy of the libraries, and stores it. If others are faster, it begins again.
func (c *conn) changeLibraries(change func(ctx context.Context, l *libraries) error) error {
	if !compat.At(c.server.cfg.Cluster.Map().FeatureLevel).Functions {
		return wire.Error("ERR functions need a newer feature level: update all nodes, then run ringraft cluster upgrade")
	}
	ctx, cancel := c.session.Time.Within(c.server.cfg.CommandTimeout + libraryLeaseWait)
	defer cancel()
	defer c.server.functions.noteChange()
	for try := 0; ; try++ {
		latest, err := c.server.libraries(ctx)
		if err != nil {
			return err
		}
		l := &libraries{all: slices.Clone(latest.all), texts: slices.Clone(latest.texts), byName: maps.Clone(latest.byName)}
		if err := change(ctx, l); err != nil {
			return err
		}
		if slices.Equal(l.texts, latest.texts) {
			return nil
		}
		stored, err := c.server.storeLibraries(ctx, l.texts, latest.version)
		switch {
		case stored || err != nil:
			return err
		case c.server.cfg.Cluster.Pause(ctx, try) != nil:
			return wire.Error("TRYAGAIN others have changed the libraries each time this was tried")
		}
	}
}

func functionLoad(c *conn, q command.Request, r *wire.Reply) error {
	replace := len(q.Args) == 3 && strings.EqualFold(string(q.Args[1]), "replace")
	if len(q.Args) > 2 && !replace {
		return wire.Error("ERR Unknown option given: " + wire.Excerpt(q.Args[1]))
	}
	policy := "append"
	if replace {
		policy = "replace"
	}
	added, err := c.addLibraries([]string{string(q.Args[len(q.Args)-1])}, policy)
	if err == nil {
		r.Text(added.all[0].Name)
	}
	return err
}

func functionDelete(c *conn, q command.Request, r *wire.Reply) error {
	r.OK()
	name := string(q.Args[1])
	return c.changeLibraries(func(ctx context.Context, l *libraries) error {
		i, found := l.find(name)
		if found {
			c.server.functions.deletions.add(name)
			l.remove(i)
			return nil
		}
		repeats := c.session.ClusterPort && c.server.deletedElsewhere(ctx, name)
		if !repeats {
			return wire.Error("ERR Library not found")
		}
		return nil
	})
}

func functionFlush(c *conn, q command.Request, r *wire.Reply) error {
	if !isFlushMode(q.Args[1:]) {
		return wire.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	r.OK()
	return c.changeLibraries(func(_ context.Context, l *libraries) error {
		*l = libraries{}
		return nil
	})
}

func functionDump(c *conn, _ command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	l, err := c.server.libraries(ctx)
	if err == nil {
		r.Bulk(dumpLibraries(l.texts))
	}
	return err
}

func functionRestore(c *conn, q command.Request, r *wire.Reply) error {
	policy := "append"
	if len(q.Args) == 3 {
		policy = strings.ToLower(string(q.Args[2]))
	}
	if len(q.Args) > 3 || policy != "append" && policy != "replace" && policy != "flush" {
		return wire.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	texts, err := restoreLibraries(q.Args[1])
	if err != nil {
		return err
	}
	r.OK()
	_, err = c.addLibraries(texts, policy)
	return err
}

// maxLibraryBefore is the longest library below the feature level op.Routine. A longer one would make all functions fail at older nodes.
const maxLibraryBefore = 64 << 10

// addLibraries compiles and stores libraries. The policy is append, replace or flush.
func (c *conn) addLibraries(texts []string, policy string) (added *libraries, err error) {
	isLong := func(text string) bool { return len(text) > maxLibraryBefore }
	if !compat.At(c.server.cfg.Cluster.Map().FeatureLevel).Routine && slices.ContainsFunc(texts, isLong) {
		return nil, wire.Error("ERR libraries above 64 KiB need a newer feature level: update all nodes, then run ringraft cluster upgrade")
	}
	err = c.changeLibraries(func(ctx context.Context, l *libraries) (err error) {
		if added, err = c.server.load(ctx, texts); err != nil {
			return err
		}
		if policy == "flush" {
			*l = libraries{}
		}
		for _, lib := range added.all {
			i, found := l.find(lib.Name)
			repeats := found && c.session.ClusterPort && slices.Contains(added.texts, l.texts[i])
			if found && policy == "replace" || repeats {
				l.remove(i)
			}
		}
		for i, lib := range added.all {
			if err := l.add(lib, added.texts[i]); err != nil {
				return err
			}
		}
		return nil
	})
	return added, err
}

// functionList is FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE].
func functionList(c *conn, q command.Request, r *wire.Reply) error {
	pattern, withCode := (*glob.Pattern)(nil), false
	for args := q.Args[1:]; len(args) > 0; args = args[1:] {
		switch option := strings.ToLower(string(args[0])); {
		case option == "withcode" && !withCode:
			withCode = true
		case option == "libraryname" && pattern == nil && len(args) > 1:
			pattern, args = glob.Compile(args[1]), args[1:]
		case option == "libraryname" && pattern == nil:
			return wire.Error("ERR library name argument was not given")
		default:
			return wire.Error("ERR Unknown argument " + wire.Excerpt(args[0]))
		}
	}
	ctx, cancel := c.limited()
	defer cancel()
	l, err := c.server.libraries(ctx)
	if err != nil {
		return err
	}
	var shown []int
	for i, lib := range l.all {
		if pattern == nil || pattern.Match([]byte(lib.Name)) {
			shown = append(shown, i)
		}
	}
	r.Array(len(shown))
	for _, i := range shown {
		if withCode {
			r.Dict(4)
		} else {
			r.Dict(3)
		}
		writeLibrary(r, l.all[i])
		if withCode {
			r.Texts("library_code", l.texts[i])
		}
	}
	return nil
}

// writeLibrary appends three pairs that tell of a library.
func writeLibrary(r *wire.Reply, lib *script.Library) {
	r.Texts("library_name", lib.Name, "engine", "LUA", "functions")
	r.Array(len(lib.Functions))
	for _, f := range lib.Functions {
		r.Dict(3)
		r.Texts("name", f.Name, "description")
		r.Record([]byte(f.Description), f.Description != "")
		r.Text("flags")
		r.Set(len(f.Flags))
		for _, flag := range f.Flags {
			r.Simple(flag)
		}
	}
}

func functionStats(c *conn, _ command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	l, err := c.server.libraries(ctx)
	if err != nil {
		return err
	}
	n := 0
	for _, lib := range l.all {
		n += len(lib.Functions)
	}
	r.Dict(2)
	r.Text("running_script")
	r.Null()
	r.Text("engines")
	r.Dict(1)
	r.Text("LUA")
	r.Dict(2)
	r.Field("libraries_count", int64(len(l.all)))
	r.Field("functions_count", int64(n))
	return nil
}
