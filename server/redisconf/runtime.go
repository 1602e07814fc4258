package redisconf

import (
	"errors"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// Runtime has the directives of a running node: it lets CONFIG SET take what the start takes. Any goroutine may use it.
type Runtime struct {
	// OnPersistence is called before a change that asks for persistence. Its error refuses that. It may be nil.
	OnPersistence func() error

	start    *Config
	hasFile  bool
	logLevel *slog.LevelVar

	mu      sync.Mutex // orders the changes
	current atomic.Pointer[Config]
	kept    map[string]string // the values of needless directives; guarded by mu
}

// NewRuntime returns the directives of a node. Both arguments are nil if it has not started as redis-server.
func NewRuntime(start *Config, logLevel *slog.LevelVar) *Runtime {
	r := &Runtime{start: Default(), hasFile: start != nil, logLevel: logLevel, kept: map[string]string{}}
	if r.hasFile {
		r.start = start.clone()
		r.start.LogLevel = logLevel.Level()
	}
	r.current.Store(r.start)
	return r
}

var (
	// changeable directives take effect at once.
	changeable = []string{"save", "loglevel", "min-replicas-to-write", "min-slaves-to-write"}
	// ofFirstLoad only choose the files of Redis that the first start loads.
	ofFirstLoad = []string{"appendonly", "aof-load-truncated"}
	// onlyInFiles are unknown to CONFIG SET in Redis too.
	onlyInFiles = []string{"include", "user", "rename-command", "loadmodule", "sentinel"}
	// secrets are not read back.
	secrets = []string{"masterauth", "primaryauth", "tls-client-key-file-pass"}

	errHasNoDump    = errors.New("only ringraft redis-server writes dumps; use --archive, or ringraft snapshot save --every")
	errLogsKeys     = errors.New("the log has no values, but it can have the names of keys")
	errTooManyKept  = errors.New("the node keeps the values of " + strconv.Itoa(maxKept) + " such directives at most, with " + strconv.Itoa(maxKeptValue) + " bytes each")
	errNeedsRestart = errors.New("can't set immutable config; change it in the node's configuration, and restart the node")
)

// The names of needless directives end in wildcards, so their number needs a bound.
const (
	maxKept      = 512
	maxKeptValue = 4096 // bytes
)

func (c *Config) clone() *Config {
	next := *c
	next.Settings = maps.Clone(c.Settings)
	next.NodeSettings = maps.Clone(c.NodeSettings)
	next.Needless = nil
	return &next
}

// Check returns why a directive cannot get a value now.
func (r *Runtime) Check(name, value string) (known bool, err error) {
	_, known = rowsByName().find(name)
	if !known || slices.Contains(onlyInFiles, name) {
		return false, nil
	}
	next, err := r.changed(name, value)
	persists := name == "appendonly" && strings.EqualFold(value, "yes") || next != nil && next.Files.SavePoints != ""
	if err == nil && persists && r.OnPersistence != nil {
		err = r.OnPersistence()
	}
	if next == nil && err == nil {
		return true, r.checkKept(name, value)
	}
	return true, err
}

// checkKept refuses a needless directive whose value promises a protection, or finds no room.
func (r *Runtime) checkKept(name, value string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isKept := r.kept[name]
	switch {
	case name == "save" && strings.Trim(value, `"' `) != "":
		return errHasNoDump
	case name == "hide-user-data-from-log" && strings.EqualFold(value, "yes"):
		return errLogsKeys
	case len(value) > maxKeptValue, !isKept && len(r.kept) >= maxKept:
		return errTooManyKept
	}
	return nil
}

// Kept returns what CONFIG SET has given the needless directives.
func (r *Runtime) Kept() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.kept)
}

// Set applies a directive that has passed Check. It reports whether that is needless.
func (r *Runtime) Set(name, value string) (needless bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, _ := r.changed(name, value)
	if next == nil {
		if !slices.Contains(secrets, name) {
			r.kept[name] = value
		}
		return true
	}
	r.current.Store(next)
	if r.logLevel != nil {
		r.logLevel.Set(next.LogLevel)
	}
	return false
}

// changed returns the configuration with a directive, or nil if that is needless.
func (r *Runtime) changed(name, value string) (*Config, error) {
	current := r.current.Load()
	next := current.clone()
	if name == "save" { // in a file, it adds to the earlier ones
		next.Files.SavePoints = ""
	}
	row, _ := rowsByName().find(name)
	err := row.handle(next, directive{name: name, args: []string{value}})
	switch {
	case err != nil:
		return nil, err
	case row.treatment != applied, slices.Contains(ofFirstLoad, name), name == "save" && !r.hasFile:
		return nil, nil
	case !r.hasFile, name == "dir":
		return nil, errNeedsRestart
	case slices.Contains(changeable, name), reflect.DeepEqual(next, current):
		return next, nil
	}
	return nil, errNeedsRestart
}

// MinReplicas returns min-replicas-to-write.
func (r *Runtime) MinReplicas() int { return r.current.Load().MinReplicas }

// SavePoints returns the numbers of save.
func (r *Runtime) SavePoints() string { return r.current.Load().Files.SavePoints }

// HasSave reports whether the directive save was given.
func (r *Runtime) HasSave() bool { return r.current.Load().Files.HasSave }

// Values returns the changeable directives, for CONFIG GET.
func (r *Runtime) Values() map[string]string {
	if !r.hasFile {
		return nil
	}
	return r.current.Load().changeableValues()
}

// Unsaved returns the names of those that a restart would take back.
func (r *Runtime) Unsaved() []string {
	start := r.start.changeableValues()
	values := r.Values()
	maps.DeleteFunc(values, func(name, value string) bool { return start[name] == value })
	return slices.Sorted(maps.Keys(values))
}

func (c *Config) changeableValues() map[string]string {
	level := "nothing"
	switch {
	case c.LogLevel < slog.LevelInfo:
		level = "debug"
	case c.LogLevel < slog.LevelWarn:
		level = "notice"
	case c.LogLevel <= slog.LevelError:
		level = "warning"
	}
	return map[string]string{"save": c.Files.SavePoints, "loglevel": level, "min-replicas-to-write": strconv.Itoa(c.MinReplicas)}
}
